#include "server/api/elbv2/listener/forward_share.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"

enum { FULL_WEIGHT = 100 };

/* ---- finding the forward action */

static Elbv2__Action *only_forward(size_t count, Elbv2__Action *const *actions)
{
    return count == 1 && text_equals(actions[0]->type, "forward") && actions[0]->forward_config
               ? actions[0]
               : NULL;
}

static Elbv2__Action *action_of(const State__Listener *listener, const struct balancing_arn *arn)
{
    scope(text_free) char *default_id = default_rule_id(listener);

    for (size_t i = 0; arn->kind == BALANCING_RULE && i < listener->n_rules; i++)
        if (strcmp(listener->rules[i]->id, arn->rule_id) == 0)
            return only_forward(listener->rules[i]->spec->n_actions,
                                listener->rules[i]->spec->actions);
    if (arn->kind == BALANCING_RULE && strcmp(arn->rule_id, default_id) != 0)
        return NULL;
    return only_forward(listener->spec->n_default_actions, listener->spec->default_actions);
}

int forward_find(struct txn *txn, const char *arn, struct forward *out)
{
    struct balancing_arn parsed = balancing_arn_parse(arn);
    struct forward found = {0};
    int r = table_listener_by_arn(txn, &parsed, &found.balancer, &found.listener);

    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    found.action = action_of(found.listener, &parsed);
    if (!found.action) {
        forward_fini(&found);
        return TABLE_ABSENT;
    }
    *out = found;
    return 0;
}

static bool has_group(const Elbv2__ForwardActionConfig *config, const char *arn)
{
    for (size_t i = 0; i < config->n_target_groups; i++)
        if (text_equals(config->target_groups[i]->target_group_arn, arn))
            return true;
    return false;
}

/* ---- all rules of a listener */

static void add_rule(struct forward_rules *rules, const Elbv2__Action *action,
                     const char *const groups[2], char *arn)
{
    if (!action || (!has_group(action->forward_config, groups[0]) &&
                    !has_group(action->forward_config, groups[1]))) {
        free(arn);
        return;
    }
    rules->arns = mem_resize(rules->arns, rules->count + 1, sizeof *rules->arns);
    rules->arns[rules->count++] = arn;
}

void forward_rules_fini(struct forward_rules *rules)
{
    for (size_t i = 0; i < rules->count; i++)
        free(rules->arns[i]);
    free(rules->arns);
    *rules = (struct forward_rules){0};
}

static int find_all(struct apply *a, const struct balancing_arn *arn, const char *const groups[2],
                    struct forward_rules *out)
{
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(listener_record_free) State__Listener *listener = NULL;
    scope(text_free) char *default_id = NULL;
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r == 0)
        r = table_listener_by_arn(a->txn, arn, &balancer, &listener);
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    default_id = default_rule_id(listener);
    add_rule(out, only_forward(listener->spec->n_default_actions, listener->spec->default_actions),
             groups, rule_arn(settings, balancer, listener, default_id));
    for (size_t i = 0; i < listener->n_rules; i++)
        add_rule(
            out,
            only_forward(listener->rules[i]->spec->n_actions, listener->rules[i]->spec->actions),
            groups, rule_arn(settings, balancer, listener, listener->rules[i]->id));
    return 0;
}

int forward_rules_find(struct apply *a, const char *arn, const char *const groups[2],
                       struct forward_rules *out)
{
    struct balancing_arn parsed = balancing_arn_parse(arn);

    if (parsed.kind == BALANCING_LISTENER && !parsed.is_network)
        return err_up(find_all(a, &parsed, groups, out));
    out->arns = mem_new_array(char *, 1);
    out->arns[out->count++] = mem_string(arn);
    return 0;
}

/* ---- reading the weights */

static uint64_t weight_of(const Elbv2__TargetGroupTuple *tuple)
{
    if (!tuple->has_weight)
        return 1;
    return tuple->weight > 0 ? (uint64_t)tuple->weight : 0;
}

const char *forward_main_group(const struct forward *forward)
{
    const Elbv2__ForwardActionConfig *config = forward->action->forward_config;
    const char *best = "";
    uint64_t max_weight = 0;

    for (size_t i = 0; i < config->n_target_groups; i++)
        if (weight_of(config->target_groups[i]) > max_weight || !*best) {
            max_weight = weight_of(config->target_groups[i]);
            best = config->target_groups[i]->target_group_arn;
        }
    return best;
}

bool forward_has_share(const struct forward *forward, const char *from, const char *to,
                       uint32_t share)
{
    const Elbv2__ForwardActionConfig *config = forward->action->forward_config;
    uint64_t total = 0, to_weight = 0, from_weight = 0;

    for (size_t i = 0; i < config->n_target_groups; i++) {
        uint64_t weight = weight_of(config->target_groups[i]);

        total += weight;
        if (text_equals(config->target_groups[i]->target_group_arn, to))
            to_weight += weight;
        else if (text_equals(config->target_groups[i]->target_group_arn, from))
            from_weight += weight;
    }
    return total > 0 && to_weight + from_weight == total && to_weight * SHARE_ALL == share * total;
}

/* ---- changing the weights */

static Elbv2__TargetGroupTuple *tuple_new(const char *arn)
{
    Elbv2__TargetGroupTuple *tuple = mem_new(Elbv2__TargetGroupTuple);

    elbv2__target_group_tuple__init(tuple);
    tuple->target_group_arn = mem_string(arn);
    return tuple;
}

/* Make these two the action's only groups. If they already are, keep their order, because nodes can
 * change weights without a reload but cannot change groups. */
static void set_groups(Elbv2__Action *action, const char *from, const char *to)
{
    Elbv2__ForwardActionConfig *config = action->forward_config;

    message_set_text(&action->target_group_arn, NULL);
    if (config->n_target_groups == 2 && has_group(config, from) && has_group(config, to))
        return;
    for (size_t i = 0; i < config->n_target_groups; i++)
        elbv2__target_group_tuple__free_unpacked(config->target_groups[i], NULL);
    config->n_target_groups = 0;
    ADD(config, target_groups, tuple_new(from));
    ADD(config, target_groups, tuple_new(to));
}

static int32_t weight_for(uint32_t share)
{
    return share == SHARE_ALL ? FULL_WEIGHT : (int32_t)share;
}

void forward_set_share(struct forward *forward, const char *from, const char *to, uint32_t share)
{
    Elbv2__ForwardActionConfig *config = forward->action->forward_config;

    if (has_group(config, from) && has_group(config, to) &&
        forward_has_share(forward, from, to, share))
        return;
    if (!forward->stored)
        forward->stored = (State__Listener *)message_copy(&forward->listener->base);
    set_groups(forward->action, from, to);
    for (size_t i = 0; i < config->n_target_groups; i++)
        SET(config->target_groups[i], weight,
            weight_for(text_equals(config->target_groups[i]->target_group_arn, to)
                           ? share
                           : SHARE_ALL - share));
}

int forward_store(struct apply *a, struct forward *forward)
{
    scope(listener_record_free) State__Listener *before = steal(forward->stored);
    int r;

    if (!before)
        return 0;
    r = table_put(a->txn, &listener_table, forward->listener);
    return err_up(r < 0 ? r : forwards_changed(a, forward->balancer, before, forward->listener));
}

int forward_seek(struct apply *a, const char *arn, struct forward *forward)
{
    struct balancing_arn parsed = balancing_arn_parse(arn);
    int r;

    if (!apply_is_before(a, LEVEL_LISTENER_BATCHES) && forward->listener &&
        rule_arn_is_under(arn, forward->balancer, forward->listener)) {
        forward->action = action_of(forward->listener, &parsed);
        return forward->action ? 0 : TABLE_ABSENT;
    }
    r = forward_store(a, forward);
    forward_fini(forward);
    *forward = (struct forward){0};
    return r < 0 ? err_up(r) : forward_find(a->txn, arn, forward);
}
