/* Keeps target groups in sync with the load balancers that forward to them. A group belongs to one
 * load balancer for as long as one of that load balancer's actions references it. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/elbv2/apply.h"
#include "server/api/elbv2/listener/actions.h"

/* ---- actions */

struct resolver {
    struct apply *a;
    const State__LoadBalancer *balancer;
    const char *protocol; /* The listener's protocol. */
};

/* Return the target group protocols that a listener with this protocol can forward to. */
static const char *target_protocols(const char *protocol)
{
    if (word_is_among(protocol, "HTTP HTTPS"))
        return "HTTP HTTPS";
    if (text_equals(protocol, "TLS"))
        return "TCP TLS";
    if (text_equals(protocol, "TCP_UDP"))
        return "TCP_UDP";
    return text_equals(protocol, "UDP") ? "UDP TCP_UDP" : "TCP TCP_UDP";
}

/* Check the target group, and replace its ARN with the canonical one. */
static int resolve_group(void *context, Elbv2__TargetGroupTuple *tuple)
{
    const struct resolver *resolver = context;
    struct apply *a = resolver->a;
    scope(target_group_record_free) State__TargetGroup *group = NULL;
    const State__Settings *settings;
    int r = find_target_group(a, tuple->target_group_arn, &group);

    if (r != 0)
        return out_up(r);
    if (group->load_balancer_seq && group->load_balancer_seq != resolver->balancer->seq)
        return apply_refuse(
            a, COMMAND__ERROR_CODE__ERROR_ASSOCIATION_LIMIT,
            "The target group '%s' is used by another load balancer and cannot be shared",
            group->spec->name);
    if (!word_is_among(group->spec->protocol, target_protocols(resolver->protocol)))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INCOMPATIBLE_PROTOCOLS,
                            "%.16s listeners cannot forward to %s target groups",
                            resolver->protocol, group->spec->protocol);
    r = balancer_check_vpc(a, resolver->balancer, group);
    if (r == 0)
        r = apply_settings(a, &settings);
    if (r == 0)
        message_set_text(&tuple->target_group_arn, target_group_arn(settings, group));
    return out_up(r);
}

int actions_resolve(struct apply *a, const State__LoadBalancer *balancer, const char *protocol,
                    Elbv2__Action *const *actions, size_t count)
{
    struct resolver resolver = {a, balancer, protocol ? protocol : ""};
    int r = 0;

    for (size_t i = 0; i < count && r == 0; i++) {
        Elbv2__Action *action = actions[i];
        const Elbv2__ForwardActionConfig *config;

        action_set_defaults(action);
        config = action->forward_config;
        if (config && config->target_group_stickiness_config->enabled && protocol_has_udp(protocol))
            return apply_refuse(
                a, COMMAND__ERROR_CODE__ERROR_UNSUPPORTED_FEATURE,
                "TargetGroupStickinessConfig is not supported by Cais for %.16s listeners.",
                protocol);
        r = action_groups(action, resolve_group, &resolver);
        if (r == 0 && config)
            message_set_text(&action->target_group_arn,
                             config->n_target_groups == 1
                                 ? mem_string(config->target_groups[0]->target_group_arn)
                                 : NULL);
    }
    return out_up(r);
}

/* ---- the target groups that a listener references */

/* A set of target group ARNs. */
struct arn_set {
    char **arns;
    size_t count;
};

static void arn_set_free(struct arn_set *arn_set)
{
    for (size_t i = 0; i < arn_set->count; i++)
        free(arn_set->arns[i]);
    free(arn_set->arns);
}

static void arn_set_free_scoped(struct arn_set *arn_set)
{
    arn_set_free(arn_set);
}

static size_t index_of(const struct arn_set *arn_set, const char *arn)
{
    size_t at = 0;

    while (at < arn_set->count && strcmp(arn_set->arns[at], arn) != 0)
        at++;
    return at;
}

static int add(void *context, Elbv2__TargetGroupTuple *tuple)
{
    struct arn_set *arn_set = context;

    if (index_of(arn_set, tuple->target_group_arn) < arn_set->count)
        return 0;
    arn_set->arns = mem_resize(arn_set->arns, arn_set->count + 1, sizeof *arn_set->arns);
    arn_set->arns[arn_set->count++] = mem_string(tuple->target_group_arn);
    return 0;
}

static int drop(void *context, Elbv2__TargetGroupTuple *tuple)
{
    struct arn_set *arn_set = context;
    size_t at = index_of(arn_set, tuple->target_group_arn);

    if (at < arn_set->count) {
        free(arn_set->arns[at]);
        arn_set->arns[at] = arn_set->arns[--arn_set->count];
    }
    return 0;
}

static void each_group(const State__Listener *listener, struct arn_set *arn_set,
                       int (*each)(void *context, Elbv2__TargetGroupTuple *tuple))
{
    for (size_t i = 0; listener && i < listener->spec->n_default_actions; i++)
        (void)action_groups(listener->spec->default_actions[i], each, arn_set);
    for (size_t i = 0; listener && i < listener->n_rules; i++)
        for (size_t j = 0; j < listener->rules[i]->spec->n_actions; j++)
            (void)action_groups(listener->rules[i]->spec->actions[j], each, arn_set);
}

/* Remove from the set each group that a listener of the load balancer references. */
static int drop_referenced(struct txn *txn, uint64_t balancer_seq, struct arn_set *arn_set)
{
    scope(scan_fini) struct scan scan = scan_listeners(txn, balancer_seq);
    const State__Listener *record;

    while (scan_next(&scan, &record))
        each_group(record, arn_set, drop);
    return err_up(scan.error);
}

static int set_group_balancer(struct apply *a, const char *arn, uint64_t balancer_seq)
{
    scope(target_group_record_free) State__TargetGroup *group = NULL;
    int r = table_target_group_by_arn(a->txn, arn, &group);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (group->load_balancer_seq == balancer_seq)
        return 0;
    group->load_balancer_seq = balancer_seq;
    return err_up(table_put_target_group(a->txn, group));
}

int forwards_changed(struct apply *a, const State__LoadBalancer *balancer,
                     const State__Listener *before, const State__Listener *after)
{
    scope(arn_set_free) struct arn_set current = {0}, removed = {0};
    int r = 0;

    each_group(after, &current, add);
    each_group(before, &removed, add);
    each_group(after, &removed, drop);
    for (size_t i = 0; i < current.count && r == 0; i++)
        r = set_group_balancer(a, current.arns[i], balancer->seq);
    if (r == 0 && removed.count > 0)
        r = drop_referenced(a->txn, balancer->seq, &removed);
    for (size_t i = 0; i < removed.count && r == 0; i++)
        r = set_group_balancer(a, removed.arns[i], 0);
    return err_up(r);
}
