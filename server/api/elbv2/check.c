/* Checks the load balancing tables: names point to their records, each listener has a load
 * balancer, and each target group records the load balancer that forwards to it. */
#include <string.h>

#include "server/api/elbv2/api.h"
#include "server/api/elbv2/listener/actions.h"
#include "server/api/elbv2/tables.h"
#include "server/api/state/tables_check_internal.h"

struct balancing_check {
    struct tables_check *c;
    const State__LoadBalancer *balancer; /* The load balancer whose listeners are being walked. */
    const State__TargetGroup *group;     /* The target group being searched for. */
    bool is_referenced;
    uint64_t listeners;
};

/* ---- target groups */

static int match_group(void *context, Elbv2__TargetGroupTuple *tuple)
{
    struct balancing_check *b = context;
    struct balancing_arn arn = balancing_arn_parse(tuple->target_group_arn);

    b->is_referenced = b->is_referenced || strcmp(arn.id, b->group->id) == 0;
    return 0;
}

static int search_listener(void *context, const State__Listener *record)
{
    for (size_t i = 0; i < record->spec->n_default_actions; i++)
        (void)action_groups(record->spec->default_actions[i], match_group, context);
    for (size_t i = 0; i < record->n_rules; i++)
        for (size_t j = 0; j < record->rules[i]->spec->n_actions; j++)
            (void)action_groups(record->rules[i]->spec->actions[j], match_group, context);
    return 0;
}

static int each_group(void *context, const State__TargetGroup *record)
{
    struct balancing_check *b = context;
    scope(target_group_record_free) State__TargetGroup *found = NULL;
    int r = table_target_group_by_name(b->c->txn, record->spec->name, &found);

    if (r < 0)
        return err_up(r);
    if (r > 0 || found->seq != record->seq)
        return check_differs(b->c, "target group %s: its name points to another record",
                             record->spec->name);
    b->c->keys[TABLE_BALANCING_NAME]++;
    b->group = record;
    b->is_referenced = false;
    if (record->load_balancer_seq != 0)
        r = table_listeners(b->c->txn, record->load_balancer_seq, search_listener, b);
    if (r < 0)
        return err_up(r);
    return b->is_referenced == (record->load_balancer_seq != 0)
               ? 0
               : check_differs(b->c, "target group %s: load balancer %llu does not forward to it",
                               record->spec->name, (unsigned long long)record->load_balancer_seq);
}

/* ---- load balancers */

/* Check that a listener's target group points back to the load balancer. */
static int check_group(void *context, Elbv2__TargetGroupTuple *tuple)
{
    struct balancing_check *b = context;
    scope(target_group_record_free) State__TargetGroup *group = NULL;
    int r = table_target_group_by_arn(b->c->txn, tuple->target_group_arn, &group);

    if (r < 0)
        return err_up(r);
    return r == 0 && group->load_balancer_seq == b->balancer->seq
               ? 0
               : check_differs(b->c, "load balancer %s: %s does not point back to it",
                               b->balancer->spec->name, tuple->target_group_arn);
}

static int each_listener(void *context, const State__Listener *record)
{
    struct balancing_check *b = context;
    int r = 0;

    b->listeners++;
    for (size_t i = 0; i < record->spec->n_default_actions && r == 0; i++)
        r = action_groups(record->spec->default_actions[i], check_group, b);
    for (size_t i = 0; i < record->n_rules && r == 0; i++)
        for (size_t j = 0; j < record->rules[i]->spec->n_actions && r == 0; j++)
            r = action_groups(record->rules[i]->spec->actions[j], check_group, b);
    return r < 0 ? err_up(r) : r;
}

static int each_balancer(void *context, const State__LoadBalancer *record)
{
    struct balancing_check *b = context;
    scope(load_balancer_record_free) State__LoadBalancer *found = NULL;
    int r = table_load_balancer_by_name(b->c->txn, record->spec->name, &found);

    if (r < 0)
        return err_up(r);
    if (r > 0 || found->seq != record->seq)
        return check_differs(b->c, "load balancer %s: its name points to another record",
                             record->spec->name);
    b->c->keys[TABLE_BALANCING_NAME]++;
    b->balancer = record;
    r = table_listeners(b->c->txn, record->seq, each_listener, b);
    return r < 0 ? err_up(r) : b->c->text != NULL;
}

int check_balancing(struct tables_check *c)
{
    struct balancing_check b = {.c = c};
    int r = table_load_balancers(c->txn, 0, each_balancer, &b);

    if (r == 0 && !c->text)
        r = table_target_groups(c->txn, 0, each_group, &b);
    c->keys[TABLE_LISTENER] = b.listeners; /* Any further listeners are orphans. */
    return err_up(r);
}
