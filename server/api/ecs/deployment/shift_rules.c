#include "server/api/ecs/deployment/shift_rules.h"

#include <errno.h>
#include <string.h>

#include "server/api/ecs/apply_shared.h"
#include "server/api/ecs/service/load_balancers.h"
#include "server/api/ecs/service/service.h"
#include "server/api/ecs/tables.h"
#include "server/api/elbv2/listener/forward_share.h"
#include "server/api/kit/tables_write.h"

/* ---- choosing target groups */

struct group_choice {
    struct apply *a;
    State__Shift *shift;                  /* NULL for a rolling deployment. */
    const State__ServiceRevision *source; /* The revision being replaced, or NULL. */
    State__ServiceRevision *target;
    bool may_start_in_place; /* No revision serves yet, and no hook holds the traffic back. */
};

/* Return the ARN in the form that rules use; a request may have a different region and account. The
 * caller frees *out. */
static int canonical_arn(struct apply *a, const char *arn, char **out)
{
    scope(target_group_record_free) State__TargetGroup *group = NULL;
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r == 0)
        r = table_target_group_by_arn(a->txn, arn, &group);
    if (r < 0)
        return err_up(r);
    *out = r == 0 ? target_group_arn(settings, group) : mem_string(arn ? arn : "");
    return 0;
}

/* Check whether the revision being replaced has its tasks in this group. */
static int is_source(const struct group_choice *b, const char *arn, bool *out)
{
    size_t count = b->source ? load_balancers_of_revision(b->source).count : 0;

    *out = false;
    for (size_t i = 0; i < count && !*out; i++) {
        scope(text_free) char *source_arn = NULL;
        int r = canonical_arn(b->a, load_balancers_group(b->source, i), &source_arn);

        if (r < 0)
            return err_up(r);
        *out = source_arn && strcmp(source_arn, arn) == 0;
    }
    return 0;
}

static void add_rule(State__Shift *shift, const char *arn, bool test, const char *source,
                     const char *target)
{
    State__ShiftedRule *rule = mem_new(State__ShiftedRule);

    state__shifted_rule__init(rule);
    rule->arn = mem_string(arn);
    rule->test = test;
    rule->source_group_arn = mem_string(source);
    rule->target_group_arn = mem_string(target);
    ADD(shift, rules, rule);
}

/* Add all rules that the ARN stands for. A NULL or empty ARN adds none. */
static int add_rules(const struct group_choice *b, const char *arn, bool test, const char *source,
                     const char *target)
{
    scope(forward_rules_fini) struct forward_rules rules = {0};
    int r = 0;

    if (arn && *arn)
        r = forward_rules_find(b->a, arn, (const char *const[]){source, target}, &rules);
    for (size_t i = 0; i < rules.count; i++)
        add_rule(b->shift, rules.arns[i], test, source, target);
    return err_up(r);
}

/* Find the service's current group: whichever of the two it is in, or else the one that requests go
 * to. The caller frees *out. */
static int find_source(const struct group_choice *b, const char *rule, const char *const groups[2],
                       char **out)
{
    scope(forward_fini) struct forward forward = {0};
    bool found = false;
    int r = 0;

    for (size_t i = 0; i < 2 && r == 0 && !found; i++) {
        r = is_source(b, groups[i], &found);
        if (found)
            *out = mem_string(groups[i]);
    }
    if (r < 0 || found)
        return err_up(r);
    r = b->shift ? forward_find(b->a->txn, rule, &forward) : TABLE_ABSENT;
    if (r < 0)
        return err_up(r);
    *out = mem_string(r == 0 ? forward_main_group(&forward) : groups[0]);
    return 0;
}

/* A first revision joins the group that the rule forwards to, if nothing else is in it. The rules
 * then stay as their owner wrote them, and Terraform finds no drift. */
static int starts_in_place(const struct group_choice *b, const char *rule, const char *source,
                           const char *target, bool *out)
{
    scope(target_group_record_free) State__TargetGroup *group = NULL;
    scope(forward_fini) struct forward forward = {0};
    int r;

    if (apply_is_before(b->a, LEVEL_STARTS_IN_PLACE))
        return 0;
    r = forward_find(b->a->txn, rule, &forward);
    if (r == 0)
        r = table_target_group_by_arn(b->a->txn, source, &group);
    *out = r == 0 && group->n_targets == 0 && forward_has_share(&forward, source, target, 0);
    for (size_t i = 0; *out && i < group->n_service_seqs; i++)
        *out = group->service_seqs[i] == b->target->service_seq;
    return r < 0 ? err_up(r) : 0;
}

static int choose_group(const struct group_choice *b, const Ecs__LoadBalancer *balancer)
{
    const Ecs__AdvancedConfiguration *advanced = balancer->advanced_configuration;
    scope(text_free) char *first = NULL, *other = NULL, *source = NULL;
    const char *target;
    bool in_place = false;
    int r = canonical_arn(b->a, balancer->target_group_arn, &first);

    if (r == 0 && advanced)
        r = canonical_arn(b->a, advanced->alternate_target_group_arn, &other);
    if (r == 0 && advanced)
        r = find_source(b, advanced->production_listener_rule, (const char *const[]){first, other},
                        &source);
    if (r < 0)
        return err_up(r);
    if (!advanced || !b->shift) {
        ADD(b->target, target_group_arns, mem_string(advanced ? source : first));
        return 0;
    }
    target = strcmp(source, first) == 0 ? other : first;
    if (b->may_start_in_place && (strcmp(source, first) == 0 || strcmp(source, other) == 0))
        r = starts_in_place(b, advanced->production_listener_rule, source, target, &in_place);
    ADD(b->target, target_group_arns, mem_string(in_place ? source : target));
    if (r < 0 || in_place)
        return err_up(r);
    r = add_rules(b, advanced->production_listener_rule, false, source, target);
    if (r == 0)
        r = add_rules(b, advanced->test_listener_rule, true, source, target);
    return err_up(r);
}

/* ---- the rules */

/* Set the rule's traffic split, even if someone else has changed it. */
static int set_share(struct apply *a, struct forward *forward, const State__ShiftedRule *rule,
                     uint32_t share)
{
    int r = forward_seek(a, rule->arn, forward);

    if (r == 0)
        forward_set_share(forward, rule->source_group_arn, rule->target_group_arn, share);
    return r < 0 ? err_up(r) : 0;
}

/* No revision owns test traffic before a deployment, nor production traffic before the first one.
 * So those rules are reset without checking for outside changes. */
static int reset_unowned_rules(struct apply *a, const State__Shift *shift)
{
    scope(forward_fini) struct forward forward = {0};
    int r = 0;

    for (size_t i = 0; i < shift->n_rules && r == 0; i++)
        if (shift->rules[i]->test || shift->source_seq == 0)
            r = set_share(a, &forward, shift->rules[i], 0);
    return err_up(r < 0 ? r : forward_store(a, &forward));
}

static bool is_advanced(const Ecs__CreateServiceRequest *spec)
{
    for (size_t i = 0; spec && i < spec->n_load_balancers; i++)
        if (spec->load_balancers[i]->advanced_configuration)
            return true;
    return false;
}

int shift_rules_begin(struct apply *a, const State__Service *service, uint64_t deployment_seq,
                      State__Shift *shift)
{
    scope(service_revision_record_free) State__ServiceRevision *source = NULL, *target = NULL;
    struct group_choice b = {.a = a, .shift = shift};
    int r;

    if (!is_advanced(service->spec))
        return 0;
    r = table_service_revision(a->txn, service->seq, deployment_seq, &target);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    r = table_service_revision(a->txn, service->seq, service->completed_deployment_seq, &source);
    b.source = source;
    b.target = target;
    b.may_start_in_place = shift && shift->source_seq == 0 &&
                           !service_is_code_deploy(service->spec) &&
                           service->spec->deployment_configuration->n_lifecycle_hooks == 0;
    for (size_t i = 0; r >= 0 && i < service->spec->n_load_balancers; i++)
        r = choose_group(&b, service->spec->load_balancers[i]);
    if (r >= 0)
        r = table_put(a->txn, &service_revision_table, target);
    if (r == 0 && shift)
        r = reset_unowned_rules(a, shift);
    return err_up(r);
}

static char *describe_expected(const State__ShiftedRule *rule, uint32_t share)
{
    return mem_format("the rule %s has to forward %u.%u %% to %s, and all else to %s", rule->arn,
                      share / 10, share % 10, rule->target_group_arn, rule->source_group_arn);
}

/* Check that the rule matches either the last step or the next one. */
static int check_unchanged(struct apply *a, struct forward *forward, const State__ShiftedRule *rule,
                           uint32_t before, uint32_t after, char **out_changed)
{
    int r = forward_seek(a, rule->arn, forward);

    if (r < 0)
        return err_up(r);
    if (r > 0 ||
        (!forward_has_share(forward, rule->source_group_arn, rule->target_group_arn, before) &&
         !forward_has_share(forward, rule->source_group_arn, rule->target_group_arn, after)))
        *out_changed = describe_expected(rule, before);
    return 0;
}

int shift_rules_update(struct apply *a, const State__Shift *shift, uint32_t production,
                       uint32_t test, char **out_changed)
{
    scope(forward_fini) struct forward forward = {0};
    int r = 0;

    *out_changed = NULL;
    for (size_t i = 0; i < shift->n_rules && r == 0 && !*out_changed; i++)
        r = shift->rules[i]->test
                ? check_unchanged(a, &forward, shift->rules[i], shift->test, test, out_changed)
                : check_unchanged(a, &forward, shift->rules[i], shift->production, production,
                                  out_changed);
    for (size_t i = 0; i < shift->n_rules && r == 0 && !*out_changed; i++)
        r = set_share(a, &forward, shift->rules[i], shift->rules[i]->test ? test : production);
    return err_up(r < 0 ? r : forward_store(a, &forward));
}
