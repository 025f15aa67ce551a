/* Validates requests about rules, their targets and events. */
#include <string.h>

#include "proto/codec/json.h"
#include "proto/codec/message.h"
#include "proto/cron/schedule.h"
#include "proto/limits/ecs.h"
#include "server/api/events/api.h"
#include "server/api/events/content/pattern.h"
#include "server/api/events/names.h"
#include "server/api/events/targets/target.h"

enum { IDS_MAX = 100 };

#define LAST_TIME_MS INT64_C(253402300799999) /* The end of the year 9999. */

void check_events_name(struct check *check, const char *member, const char *name)
{
    if (!events_name_is_valid(name))
        check_parameter(
            check,
            "%s \"" QUOTED
            "\" is not valid: it must have 1 to %d letters, digits, dots, hyphens and underscores.",
            member, text_or(name, ""), EVENTS_NAME_CHARS);
}

void check_enabled_state(struct check *check, const char *state)
{
    if (text_or(state, NULL) && !text_same(state, STATE_ENABLED) &&
        !text_same(state, STATE_DISABLED))
        check_parameter(check,
                        "Cais does not support the State \"" QUOTED
                        "\": it must be ENABLED or DISABLED.",
                        state);
}

static const ProtobufCFieldDescriptor *field_of(const ProtobufCMessage *request, const char *name)
{
    return protobuf_c_message_descriptor_get_field_by_name(request->descriptor, name);
}

void validate_event_names(struct check *check, const void *message)
{
    const ProtobufCMessage *request = message;

    if (field_of(request, "name"))
        check_events_name(check, "Name", access_text_in(request, "name"));
    if (field_of(request, "rule"))
        check_events_name(check, "Rule", access_text_in(request, "rule"));
    if (field_of(request, "resource_arn") && !access_text_in(request, "resource_arn"))
        check_parameter(check, "ResourceARN is required.");
    check_length(check, "ResourceARN", access_text_in(request, "resource_arn"), EVENTS_ARN_CHARS);
    check_length(check, "EventBusName", access_text_in(request, "event_bus_name"),
                 EVENTS_ARN_CHARS);
}

void validate_event_listing(struct check *check, const void *message)
{
    const ProtobufCMessage *request = message;
    const ProtobufCFieldDescriptor *limit = field_of(request, "limit");

    if (field_of(request, "rule"))
        validate_event_names(check, request);
    if (field_of(request, "target_arn") && !access_text_in(request, "target_arn"))
        check_parameter(check, "TargetArn is required.");
    check_length(check, "NamePrefix", access_text_in(request, "name_prefix"), EVENTS_NAME_CHARS);
    if (limit)
        check_range(check, "Limit", message_has(request, limit),
                    message_const_member(request, int32_t, limit->offset), 1, EVENTS_LIST_PAGE);
}

/* ---- rules */

static void check_pattern(struct check *check, const char *text)
{
    scope(document_free) json_t *pattern = NULL;
    scope(text_free) char *error = NULL;

    check_length(check, "EventPattern", text, EVENTS_PATTERN_CHARS);
    if (check->problem)
        return;
    pattern = document_parse(text);
    error = event_pattern_error(&event_patterns, pattern);
    if (!error && json_object_size(pattern) == 0)
        error = mem_string("it is empty; {\"source\": [{\"prefix\": \"\"}]} matches all events");
    if (error)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
                     "Event pattern is not valid. Reason: %s", error);
}

/* Rules, unlike schedules, require the correct plural: "1 minute" and "5 minutes". */
static void check_rule_schedule(struct check *check, const char *text)
{
    struct schedule schedule;
    const char *error = NULL;

    check_length(check, "ScheduleExpression", text, EVENTS_EXPRESSION_CHARS);
    if (schedule_parse(text, &schedule, &error)) {
        bool is_one = strncmp(text, "rate(1 ", strlen("rate(1 ")) == 0;

        if (schedule.kind == SCHEDULE_AT)
            error = "a rule must use rate(...) or cron(...); at(...) is for `aws scheduler`";
        else if (schedule.kind == SCHEDULE_RATE && is_one == (strstr(text, "s)") != NULL))
            error = "the unit must be singular for 1 and plural otherwise: 1 minute, 5 minutes";
        else
            return;
    }
    check_parameter(check, "Parameter ScheduleExpression is not valid: %s.", error);
}

void validate_put_event_rule(struct check *check, const void *message)
{
    const Events__PutRuleRequest *request = message;
    const char *pattern = text_or(request->event_pattern, NULL);
    const char *expression = text_or(request->schedule_expression, NULL);

    validate_event_names(check, request);
    if (!pattern && !expression)
        check_parameter(check,
                        "Parameter(s) EventPattern or ScheduleExpression must be specified.");
    if (pattern)
        check_pattern(check, pattern);
    if (expression)
        check_rule_schedule(check, expression);
    check_enabled_state(check, request->state);
    check_length(check, "Description", request->description, EVENTS_DESCRIPTION_CHARS);
    check_role_arn(check, request->role_arn);
    check_plain_tags(check, request->n_tags, request->tags);
}

void validate_tag_event_rule(struct check *check, const void *message)
{
    const Events__TagResourceRequest *request = message;

    validate_event_names(check, request);
    check_plain_tags(check, request->n_tags, request->tags);
}

void validate_untag_event_rule(struct check *check, const void *message)
{
    const Events__UntagResourceRequest *request = message;

    validate_event_names(check, request);
    check_count(check, "TagKeys", request->n_tag_keys, LIMIT_TAGS);
    for (size_t i = 0; i < request->n_tag_keys && !check->problem; i++)
        check_tag_key(check, request->tag_keys[i]);
}

/* ---- targets */

static bool is_json(const char *text)
{
    scope(document_free) json_t *value =
        json_loads(text, JSON_DECODE_ANY | JSON_DECODE_INT_AS_REAL, NULL);

    return value != NULL;
}

static void check_rule_target(struct check *check, const Events__Target *target)
{
    enum target_kind kind = target_kind_of(target->arn);

    check_events_name(check, "Id", target->id);
    if (kind == TARGET_UNKNOWN || kind == TARGET_BUS)
        check_parameter(check,
                        "Cais does not support the target \"%.128s\". A rule's target must be an "
                        "ECS cluster, SQS queue, SNS topic, log group or API destination.",
                        text_or(target->arn, ""));
    check_event_target(check, target);
    if (text_or(target->input, NULL) && !check->problem && !is_json(target->input))
        check_parameter(check,
                        "The Input of the target %s is not valid JSON. Strings must be quoted.",
                        target->id);
}

void validate_put_targets(struct check *check, const void *message)
{
    const Events__PutTargetsRequest *request = message;

    validate_event_names(check, request);
    if (request->n_targets == 0)
        check_parameter(check, "Targets cannot be empty.");
    check_count(check, "Targets", request->n_targets, IDS_MAX);
    for (size_t i = 0; i < request->n_targets && !check->problem; i++) {
        check_rule_target(check, request->targets[i]);
        for (size_t j = 0; j < i; j++)
            if (text_same(request->targets[i]->id, request->targets[j]->id))
                check_parameter(check, "Two targets have the Id " QUOTED ".",
                                request->targets[j]->id);
    }
}

void validate_remove_targets(struct check *check, const void *message)
{
    const Events__RemoveTargetsRequest *request = message;

    validate_event_names(check, request);
    if (request->n_ids == 0)
        check_parameter(check, "Ids cannot be empty.");
    check_count(check, "Ids", request->n_ids, IDS_MAX);
    for (size_t i = 0; i < request->n_ids && !check->problem; i++)
        check_events_name(check, "Id", request->ids[i]);
}

/* ---- events */

/* Return the entry's size in an event, where the detail is already JSON and the other strings are
 * escaped. */
static size_t entry_bytes(const Events__PutEventsEntry *entry)
{
    scope(buffer_fini) struct buffer strings = {0};

    json_print_text(text_or(entry->source, ""), &strings);
    json_print_text(text_or(entry->detail_type, ""), &strings);
    for (size_t i = 0; i < entry->n_resources; i++)
        json_print_text(entry->resources[i], &strings);
    return strings.len + entry->n_resources + strlen(text_or(entry->detail, ""));
}

void validate_put_events(struct check *check, const void *message)
{
    const Events__PutEventsRequest *request = message;
    size_t bytes = 0;

    if (request->n_entries == 0)
        check_parameter(check, "Entries cannot be empty.");
    check_count(check, "Entries", request->n_entries, EVENTS_PUT_ENTRIES);
    for (size_t i = 0; i < request->n_entries && !check->problem; i++) {
        const Events__PutEventsEntry *entry = request->entries[i];

        check_length(check, "EventBusName", entry->event_bus_name, EVENTS_ARN_CHARS);
        if (entry->has_time && (entry->time < 0 || entry->time > LAST_TIME_MS))
            check_parameter(check,
                            "Time must be in seconds since 1970, and before the year 10000.");
        bytes += entry_bytes(entry);
    }
    if (bytes > EVENTS_EVENT_BYTES)
        check_parameter(check,
                        "Total size of the entries in the request is over the limit of %d "
                        "bytes.",
                        EVENTS_EVENT_BYTES);
}

void validate_test_event_pattern(struct check *check, const void *message)
{
    const Events__TestEventPatternRequest *request = message;
    scope(document_free) json_t *event = NULL;

    check_pattern(check, request->event_pattern);
    check_length(check, "Event", request->event, EVENTS_EVENT_BYTES);
    event = check->problem ? NULL : document_parse(request->event);
    if (!json_is_object(event))
        check_parameter(check, "Parameter Event is not valid: it must be a JSON object.");
}
