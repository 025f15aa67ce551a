#include "server/api/elbv2/balancer_health.h"

#include "server/api/elbv2/targets.h"
#include "server/base/text.h"

/* ARNs of target groups, without duplicates. */
struct groups {
    char **arns;
    size_t n_arns;
};

static void groups_fini_scoped(struct groups *groups)
{
    for (size_t i = 0; i < groups->n_arns; i++)
        free(groups->arns[i]);
    free(groups->arns);
}

static void add_groups(struct groups *groups, Elbv2__Action *const *actions, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const Elbv2__ForwardActionConfig *config = actions[i]->forward_config;

        for (size_t j = 0; config && j < config->n_target_groups; j++) {
            const Elbv2__TargetGroupTuple *tuple = config->target_groups[j];

            if ((!tuple->has_weight || tuple->weight > 0) &&
                !text_in_array(tuple->target_group_arn, groups->arns, groups->n_arns))
                ADD(groups, arns, mem_string(tuple->target_group_arn));
        }
    }
}

static int find_healthy(void *context, const struct target *target)
{
    bool *is_found = context;

    *is_found |= target->drain_until_ms == 0 && target->health &&
                 target->health->state == STATE__HEALTH_STATE__HEALTH_HEALTHY;
    return *is_found ? WALK_STOP : WALK_CONTINUE;
}

static int has_healthy_target(struct txn *txn, const char *group_arn, bool *out)
{
    scope(target_group_record_free) State__TargetGroup *group = NULL;
    int r = table_target_group_by_arn(txn, group_arn, &group);

    *out = false;
    if (r == 0)
        r = targets_read(txn, group, find_healthy, out);
    return r < 0 ? err_up(r) : 0;
}

int balancer_is_healthy(struct txn *txn, const State__LoadBalancer *balancer, bool *out)
{
    scope(scan_fini) struct scan scan = scan_listeners(txn, balancer->seq);
    scope(groups_fini) struct groups groups = {0};
    const State__Listener *listener;
    int r;

    *out = false;
    while (scan_next(&scan, &listener)) {
        *out = true;
        add_groups(&groups, listener->spec->default_actions, listener->spec->n_default_actions);
        for (size_t i = 0; i < listener->n_rules; i++)
            add_groups(&groups, listener->rules[i]->spec->actions,
                       listener->rules[i]->spec->n_actions);
    }
    r = scan.error;
    for (size_t i = 0; i < groups.n_arns && *out && r == 0; i++)
        r = has_healthy_target(txn, groups.arns[i], out);
    return err_up(r);
}
