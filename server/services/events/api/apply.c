/* ChangeRules: applies EventBridge operations on rules, targets and the bus, and builds their
 * responses. */
#include <string.h>

#include "server/api/kit/tags.h"
#include "server/base/text.h"
#include "server/services/events/api/api.h"
#include "server/services/events/api/delivery/backlog_write.h"
#include "server/services/events/api/delivery/timer_write.h"
#include "server/services/events/api/json/envelope.h"
#include "server/services/events/api/json/event_json.h"
#include "server/services/events/api/targets/target.h"

#define refuse_invalid(a, ...)                                                                     \
    apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, __VA_ARGS__)

static int find_bus(struct apply *a, const char *bus)
{
    return bus_is_default(bus)
               ? 0
               : apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND, BUS_ABSENT, bus);
}

static int find_rule(struct apply *a, const char *bus, const char *name, State__EventRule **out)
{
    int r = find_bus(a, bus);

    return out_up(r != 0 ? r : apply_find(a, &event_rule_kind, name, out));
}

/* ---- rules */

/* Return the rule's schedule expression, or "" if it is disabled or has none. */
static const char *active_schedule(const Events__PutRuleRequest *spec)
{
    return spec && text_same(spec->state, STATE_ENABLED) ? text_or(spec->schedule_expression, "")
                                                         : "";
}

/* Replace a rule's spec and store the rule. Takes ownership of `spec`. If the schedule expression
 * is unchanged the timer is kept, including a run that is due now. */
static int replace_spec(struct apply *a, State__EventRule *rule, Events__PutRuleRequest *spec)
{
    bool is_enabled = text_same(spec->state, STATE_ENABLED);
    bool keeps_timer = text_same(active_schedule(rule->spec), active_schedule(spec));
    uint32_t kinds = is_enabled ? event_kinds_of_pattern(spec->event_pattern) : 0;
    State__Bus *bus;
    int r = bus_hold(a, &bus);

    events__put_rule_request__free_unpacked(rule->spec, NULL);
    rule->spec = spec;
    if (r == 0 && !keeps_timer)
        r = timer_reset(a, &rule->timing, *active_schedule(spec), "", spec->name);
    if (r == 0)
        r = bus_listen(a, rule->kinds, kinds);
    if (r < 0)
        return err_up(r);
    if (rule->kinds == 0)
        rule->since_event = bus->last_event;
    rule->kinds = kinds;
    return err_up(table_put(a->txn, &event_rule_table, rule));
}

static int create_rule(struct apply *a, const Events__PutRuleRequest *request,
                       State__EventRule **out)
{
    size_t count;
    int r = txn_count(a->txn, TABLE_EVENT_RULE, &count);

    if (r < 0)
        return err_up(r);
    if (count >= QUOTA_RULES)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                            "The limit of %d rules has been reached.", QUOTA_RULES);
    *out = (State__EventRule *)message_new(&state__event_rule__descriptor);
    return out_up(tags_change(a, NULL, *out, request));
}

/* As in AWS, the request's tags apply only to a new rule. */
static int put_rule(struct apply *a, const Events__PutRuleRequest *request)
{
    Events__PutRuleResponse response = EVENTS__PUT_RULE_RESPONSE__INIT;
    scope(event_rule_record_free) State__EventRule *rule = NULL;
    Events__PutRuleRequest spec = *request;
    scope(text_free) char *arn = NULL;
    const State__Settings *settings;
    int r = events_name_is_valid(request->name)
                ? find_bus(a, request->event_bus_name)
                : refuse_invalid(a, "The rule name is missing or invalid.");

    if (r == 0)
        r = apply_settings(a, &settings);
    if (r != 0)
        return out_up(r);
    r = table_get(a->txn, &event_rule_table, key_text(request->name), &rule);
    if (r == TABLE_ABSENT)
        r = create_rule(a, request, &rule);
    if (r != 0)
        return out_up(r);
    spec.n_tags = 0;
    spec.event_bus_name = NULL;
    spec.state = (char *)(uintptr_t)text_or(request->state, STATE_ENABLED);
    response.rule_arn = arn = event_rule_arn(settings, request->name);
    apply_answer(a, &response.base);
    r = replace_spec(a, rule, (Events__PutRuleRequest *)message_copy(&spec.base));
    return err_up(r < 0 ? r : backlog_update_for_rule(a, rule));
}

static int set_state(struct apply *a, const char *bus, const char *name, const char *state)
{
    scope(event_rule_record_free) State__EventRule *rule = NULL;
    Events__PutRuleRequest *spec;
    int r = find_rule(a, bus, name, &rule);

    if (r != 0)
        return out_up(r);
    spec = (Events__PutRuleRequest *)message_copy(&rule->spec->base);
    text_set(&spec->state, state);
    return err_up(replace_spec(a, rule, spec));
}

/* Deleting a rule that does not exist succeeds, as in AWS. */
static int delete_rule(struct apply *a, const Events__DeleteRuleRequest *request)
{
    scope(event_rule_record_free) State__EventRule *rule = NULL;
    int r = find_bus(a, request->event_bus_name);

    if (r != 0)
        return out_up(r);
    r = table_get(a->txn, &event_rule_table, key_text(request->name), &rule);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    if (rule->n_targets > 0)
        return refuse_invalid(a, "Rule can't be deleted since it has targets. Remove them first: "
                                 "aws events remove-targets.");
    r = timer_stop(a, rule->timing);
    if (r == 0)
        r = bus_listen(a, rule->kinds, 0);
    return err_up(r < 0 ? r : table_del(a->txn, &event_rule_table, rule));
}

/* ---- targets */

/* Return the index of the rule's target with this id, or the index at which to insert it. */
static size_t target_index(const State__EventRule *rule, const char *id, bool *out_found)
{
    size_t at = 0;

    while (at < rule->n_targets && strcmp(rule->targets[at]->spec->id, id) < 0)
        at++;
    *out_found = at < rule->n_targets && strcmp(rule->targets[at]->spec->id, id) == 0;
    return at;
}

static int put_target(struct apply *a, State__EventRule *rule, const Events__Target *spec)
{
    State__Bus *bus;
    bool found;
    size_t at;
    int r = bus_hold(a, &bus);

    if (r < 0)
        return err_up(r);
    if (!events_name_is_valid(spec->id) || !spec->arn)
        return refuse_invalid(a, "A target needs an Id and an Arn.");
    if (target_needs_role(target_kind_of(spec->arn)) && !text_or(spec->role_arn, NULL) &&
        !text_or(rule->spec->role_arn, NULL))
        return refuse_invalid(a, "RoleArn is required for target %s.", spec->arn);
    at = target_index(rule, spec->id, &found);
    if (!found && rule->n_targets >= QUOTA_RULE_TARGETS)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                            "A rule can have at most %d targets.", QUOTA_RULE_TARGETS);
    if (!found) {
        ADD(rule, targets, NULL);
        memmove(rule->targets + at + 1, rule->targets + at,
                (rule->n_targets - 1 - at) * sizeof(State__RuleTarget *));
        rule->targets[at] = (State__RuleTarget *)message_new(&state__rule_target__descriptor);
        rule->targets[at]->seq = ++bus->last_target;
    }
    event_target_free(rule->targets[at]->spec);
    rule->targets[at]->spec = (Events__Target *)message_copy(&spec->base);
    return 0;
}

static int put_targets(struct apply *a, const Events__PutTargetsRequest *request)
{
    Events__PutTargetsResponse response = EVENTS__PUT_TARGETS_RESPONSE__INIT;
    scope(event_rule_record_free) State__EventRule *rule = NULL;
    int r = find_rule(a, request->event_bus_name, request->rule, &rule);

    for (size_t i = 0; i < request->n_targets && r == 0; i++)
        r = put_target(a, rule, request->targets[i]);
    if (r != 0)
        return out_up(r);
    SET(&response, failed_entry_count, 0);
    apply_answer(a, &response.base);
    r = table_put(a->txn, &event_rule_table, rule);
    return err_up(r < 0 ? r : backlog_update_for_rule(a, rule));
}

static int remove_target(struct apply *a, State__EventRule *rule, const char *id)
{
    bool found;
    size_t at = target_index(rule, id, &found);
    int r = found ? backlog_drop(a, rule->targets[at]->seq) : 0;

    if (r < 0 || !found)
        return err_up(r);
    state__rule_target__free_unpacked(rule->targets[at], NULL);
    rule->n_targets--;
    memmove(rule->targets + at, rule->targets + at + 1,
            (rule->n_targets - at) * sizeof(State__RuleTarget *));
    return 0;
}

static int remove_targets(struct apply *a, const Events__RemoveTargetsRequest *request)
{
    Events__RemoveTargetsResponse response = EVENTS__REMOVE_TARGETS_RESPONSE__INIT;
    scope(event_rule_record_free) State__EventRule *rule = NULL;
    int r = find_rule(a, request->event_bus_name, request->rule, &rule);

    for (size_t i = 0; i < request->n_ids && r == 0; i++)
        r = remove_target(a, rule, request->ids[i]);
    if (r != 0)
        return out_up(r);
    SET(&response, failed_entry_count, 0);
    apply_answer(a, &response.base);
    return err_up(table_put(a->txn, &event_rule_table, rule));
}

/* ---- tags */

static int change_tags(struct apply *a, const ProtobufCMessage *request)
{
    scope(event_rule_record_free) State__EventRule *rule = NULL;
    char name[EVENTS_NAME_CHARS + 1];
    int r = events_arn_name(field_text(request, "resource_arn"), "events", "rule", name)
                ? apply_find(a, &event_rule_kind, name, &rule)
                : refuse_invalid(a, "The ARN is not a rule's ARN. Only rules can have tags.");

    if (r == 0)
        r = tags_change(a, event_rule_kind.too_many_tags, rule, request);
    return r != 0 ? out_up(r) : err_up(table_put(a->txn, &event_rule_table, rule));
}

/* ---- PutEvents */

static void fail_entry(Events__PutEventsResult *result, const char *code, const char *message)
{
    result->error_code = mem_string(code);
    result->error_message = mem_string(message);
}

static int put_entry(struct apply *a, const Events__PutEventsEntry *entry, struct rng *rng,
                     Events__PutEventsResult *result)
{
    char id[EVENT_ID_BYTES];
    int r = 0;

    rng_uuid(rng, id);
    if (!text_or(entry->source, NULL) || !text_or(entry->detail_type, NULL) || !entry->detail)
        fail_entry(result, "InvalidArgument", "Source, DetailType and Detail are required.");
    else if (*entry->detail != '{')
        fail_entry(
            result, "MalformedDetail",
            "Detail is malformed: it must be a JSON object nested fewer than 2,048 levels deep.");
    else if (text_starts_with(entry->source, "aws."))
        fail_entry(
            result, "NotAuthorizedForSourceException",
            "Not authorized for the source: sources that start with aws. are reserved for Cais.");
    else if (!bus_is_default(entry->event_bus_name))
        fail_entry(result, "ResourceNotFoundException",
                   apply_text(a, BUS_ABSENT, entry->event_bus_name));
    else if ((r = bus_put(a, entry, id)) == BUS_FULL)
        fail_entry(result, "ThrottlingException", "Too many events are queued: try again later.");
    else
        result->event_id = mem_string(id);
    return r < 0 ? err_up(r) : 0;
}

static int put_events(struct apply *a, const Events__PutEventsRequest *request, uint64_t seed)
{
    scope(message_free) ProtobufCMessage *owned_response =
        message_new(&events__put_events_response__descriptor);
    Events__PutEventsResponse *response = (Events__PutEventsResponse *)owned_response;
    struct rng rng;
    int r = 0;

    rng_seed(&rng, seed);
    SET(response, failed_entry_count, 0);
    for (size_t i = 0; i < request->n_entries && i < EVENTS_PUT_ENTRIES && r == 0; i++) {
        ADD(response, entries,
            (Events__PutEventsResult *)message_new(&events__put_events_result__descriptor));
        r = put_entry(a, request->entries[i], &rng, response->entries[i]);
        response->failed_entry_count += !response->entries[i]->event_id;
    }
    apply_answer(a, owned_response);
    return err_up(r);
}

int apply_change_rules(struct apply *a, const void *message)
{
    const Command__ChangeRules *body = message;

    switch (body->request_case) {
    case COMMAND__CHANGE_RULES__REQUEST_PUT_RULE:
        return out_up(put_rule(a, body->put_rule));
    case COMMAND__CHANGE_RULES__REQUEST_DELETE_RULE:
        return out_up(delete_rule(a, body->delete_rule));
    case COMMAND__CHANGE_RULES__REQUEST_ENABLE_RULE:
        return out_up(set_state(a, body->enable_rule->event_bus_name, body->enable_rule->name,
                                STATE_ENABLED));
    case COMMAND__CHANGE_RULES__REQUEST_DISABLE_RULE:
        return out_up(set_state(a, body->disable_rule->event_bus_name, body->disable_rule->name,
                                STATE_DISABLED));
    case COMMAND__CHANGE_RULES__REQUEST_PUT_TARGETS:
        return out_up(put_targets(a, body->put_targets));
    case COMMAND__CHANGE_RULES__REQUEST_REMOVE_TARGETS:
        return out_up(remove_targets(a, body->remove_targets));
    case COMMAND__CHANGE_RULES__REQUEST_PUT_EVENTS:
        return err_up(put_events(a, body->put_events, body->seed));
    case COMMAND__CHANGE_RULES__REQUEST_TAG_RESOURCE:
        return out_up(change_tags(a, &body->tag_resource->base));
    case COMMAND__CHANGE_RULES__REQUEST_UNTAG_RESOURCE:
        return out_up(change_tags(a, &body->untag_resource->base));
    default:
        return out_up(apply_change_destinations(a, body));
    }
}
