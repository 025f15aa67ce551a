/* Applies changes to listener rules, which are stored in the listener's record, sorted by
 * priority. */
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/elbv2/apply.h"
#include "server/api/elbv2/listener/conditions.h"

static void normalize_conditions(Elbv2__CreateRuleRequest *spec)
{
    for (size_t i = 0; i < spec->n_conditions; i++)
        condition_normalize(spec->conditions[i]);
}

/* Return the index at which a rule with this priority belongs. */
static size_t index_of(const State__Listener *listener, int32_t priority)
{
    size_t at = 0;

    while (at < listener->n_rules && listener->rules[at]->spec->priority < priority)
        at++;
    return at;
}

static int refuse_priority_in_use(struct apply *a, int32_t priority)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_PRIORITY_IN_USE,
                        "Priority '%d' is currently in use", priority);
}

static int check_quota(struct apply *a, const State__LoadBalancer *balancer)
{
    scope(scan_fini) struct scan scan = scan_listeners(a->txn, balancer->seq);
    const State__Listener *record;
    size_t count = 0;

    while (scan_next(&scan, &record))
        count += record->n_rules;
    if (scan.error < 0)
        return err_up(scan.error);
    return count < BALANCER_RULES_MAX
               ? 0
               : apply_refuse(a, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                              "A load balancer can have at most %d rules.", BALANCER_RULES_MAX);
}

/* Takes ownership of `spec`. */
static void insert(State__Listener *listener, size_t at, const char *id,
                   Elbv2__CreateRuleRequest *spec)
{
    State__ListenerRule *rule = mem_new(State__ListenerRule);

    state__listener_rule__init(rule);
    rule->id = mem_string(id);
    rule->spec = spec;
    ADD(listener, rules, rule);
    memmove(listener->rules + at + 1, listener->rules + at,
            (listener->n_rules - 1 - at) * sizeof *listener->rules);
    listener->rules[at] = rule;
}

int change_create_rule(struct apply *a, const char *id, const Elbv2__CreateRuleRequest *request)
{
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(listener_record_free) State__Listener *record = NULL, *before = NULL;
    scope(message_free) ProtobufCMessage *copy = message_copy(&request->base);
    Elbv2__CreateRuleRequest *spec = (Elbv2__CreateRuleRequest *)copy;
    size_t at = 0;
    int r = check_new_id(a, id);

    if (r == 0)
        r = find_listener(a, request->listener_arn, &balancer, &record);
    if (r == 0)
        r = check_quota(a, balancer);
    if (r == 0)
        r = actions_resolve(a, balancer, record->spec->protocol, spec->actions, spec->n_actions);
    if (r != 0)
        return out_up(r);
    at = index_of(record, spec->priority);
    if (at < record->n_rules && record->rules[at]->spec->priority == spec->priority)
        return refuse_priority_in_use(a, spec->priority);
    before = (State__Listener *)message_copy(&record->base);
    normalize_conditions(spec);
    message_set_text(&spec->listener_arn, NULL); /* It is implied by the record. */
    (void)steal(copy);
    insert(record, at, id, spec);
    r = table_put(a->txn, &listener_table, record);
    return r < 0 ? err_up(r) : err_up(forwards_changed(a, balancer, before, record));
}

int change_modify_rule(struct apply *a, const char *id, const Elbv2__ModifyRuleRequest *request)
{
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(listener_record_free) State__Listener *record = NULL, *before = NULL;
    scope(message_free) ProtobufCMessage *copy = message_copy(&request->base);
    Elbv2__ModifyRuleRequest *requested = (Elbv2__ModifyRuleRequest *)copy;
    Elbv2__CreateRuleRequest *spec;
    size_t at;
    int r = find_rule(a, request->rule_arn, &balancer, &record, &at);

    (void)id;
    if (r == 0)
        r = actions_resolve(a, balancer, record->spec->protocol, requested->actions,
                            requested->n_actions);
    if (r != 0)
        return out_up(r);
    before = (State__Listener *)message_copy(&record->base);
    spec = record->rules[at]->spec;
    if (requested->n_conditions > 0) {
        for (size_t i = 0; i < spec->n_conditions; i++)
            elbv2__rule_condition__free_unpacked(spec->conditions[i], NULL);
        free(spec->conditions);
        MOVE_LIST(spec, conditions, requested, conditions);
        normalize_conditions(spec);
    }
    if (requested->n_actions > 0) {
        for (size_t i = 0; i < spec->n_actions; i++)
            elbv2__action__free_unpacked(spec->actions[i], NULL);
        free(spec->actions);
        MOVE_LIST(spec, actions, requested, actions);
    }
    r = table_put(a->txn, &listener_table, record);
    return r < 0 ? err_up(r) : err_up(forwards_changed(a, balancer, before, record));
}

int change_delete_rule(struct apply *a, const char *id, const Elbv2__DeleteRuleRequest *request)
{
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(listener_record_free) State__Listener *record = NULL, *before = NULL;
    size_t at;
    int r = find_rule(a, request->rule_arn, &balancer, &record, &at);

    (void)id;
    if (r != 0)
        return out_up(r);
    before = (State__Listener *)message_copy(&record->base);
    state__listener_rule__free_unpacked(record->rules[at], NULL);
    record->n_rules--;
    memmove(record->rules + at, record->rules + at + 1,
            (record->n_rules - at) * sizeof *record->rules);
    r = table_put(a->txn, &listener_table, record);
    return r < 0 ? err_up(r) : err_up(forwards_changed(a, balancer, before, record));
}

/* ---- SetRulePriorities */

static int by_priority(const void *one, const void *other)
{
    int32_t left = (*(State__ListenerRule *const *)one)->spec->priority;
    int32_t right = (*(State__ListenerRule *const *)other)->spec->priority;

    return (left > right) - (left < right);
}

/* Refuse a rule of another listener. That it does not exist is reported first. */
static int refuse_other_listener(struct apply *a, const char *arn)
{
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(listener_record_free) State__Listener *listener = NULL;
    size_t at;
    int r = find_rule(a, arn, &balancer, &listener, &at);

    return r != 0 ? out_up(r)
                  : apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                                 "RulePriorities: all rules must belong to the same listener.");
}

/* All rules must belong to the same listener as the first. A rule may repeat, and its last entry
 * wins, so only the size of a request limits the list. The listener is therefore read only once. */
int change_set_rule_priorities(struct apply *a, const char *id,
                               const Elbv2__SetRulePrioritiesRequest *request)
{
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(listener_record_free) State__Listener *record = NULL;

    (void)id;
    for (size_t i = 0; i < request->n_rule_priorities; i++) {
        const char *arn = request->rule_priorities[i]->rule_arn;
        size_t at;
        int r;

        if (record && !rule_arn_is_under(arn, balancer, record))
            return out_up(refuse_other_listener(a, arn));
        r = record ? find_rule_in(a, arn, record, &at) : find_rule(a, arn, &balancer, &record, &at);
        if (r != 0)
            return out_up(r);
        record->rules[at]->spec->has_priority = true;
        record->rules[at]->spec->priority = request->rule_priorities[i]->priority;
    }
    if (!record)
        return 0;
    qsort(record->rules, record->n_rules, sizeof *record->rules, by_priority);
    for (size_t i = 1; i < record->n_rules; i++)
        if (record->rules[i - 1]->spec->priority == record->rules[i]->spec->priority)
            return refuse_priority_in_use(a, record->rules[i]->spec->priority);
    return err_up(table_put(a->txn, &listener_table, record));
}
