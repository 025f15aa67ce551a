/* Validates EventBridge requests. */
#include <string.h>

#include "proto/codec/json.h"
#include "proto/limits/ecs.h"
#include "server/base/text.h"
#include "server/cron/schedule.h"
#include "server/services/events/api/api.h"
#include "server/services/events/api/json/pattern.h"
#include "server/services/events/api/names.h"
#include "server/services/events/api/targets/target.h"
#include "server/services/sns/api/attributes.h"

enum { IDS_MAX = 100, PARAMETER_CHARS = 512, RATE_MAX = 100000 };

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

void check_name_member(struct check *check, const char *name)
{
    check_events_name(check, "Name", name);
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

static void check_rule_member(struct check *check, const char *name)
{
    check_events_name(check, "Rule", name);
}

static void check_id_member(struct check *check, const char *name)
{
    check_events_name(check, "Id", name);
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
        bool is_one = text_starts_with(text, "rate(1 ");

        if (schedule.kind == SCHEDULE_AT)
            error = "a rule must use rate(...) or cron(...); at(...) is for `aws scheduler`";
        else if (schedule.kind == SCHEDULE_RATE && is_one == (strstr(text, "s)") != NULL))
            error = "the unit must be singular for 1 and plural otherwise: 1 minute, 5 minutes";
        else
            return;
    }
    check_parameter(check, "Parameter ScheduleExpression is not valid: %s.", error);
}

static void check_trigger(struct check *check, const void *message)
{
    const Events__PutRuleRequest *request = message;
    const char *pattern = text_or(request->event_pattern, NULL);
    const char *expression = text_or(request->schedule_expression, NULL);

    if (!pattern && !expression)
        check_parameter(check,
                        "Parameter(s) EventPattern or ScheduleExpression must be specified.");
    if (pattern)
        check_pattern(check, pattern);
    if (expression)
        check_rule_schedule(check, expression);
}

/* ---- targets */

static bool is_json_or_empty(const char *text)
{
    scope(document_free) json_t *value =
        json_loads(text, JSON_DECODE_ANY | JSON_DECODE_INT_AS_REAL, NULL);

    return value || !*text;
}

static void check_target_kind(struct check *check, const char *arn)
{
    enum target_kind kind = target_kind_of(arn);

    if (kind == TARGET_UNKNOWN || kind == TARGET_BUS)
        check_parameter(check,
                        "Cais does not support the target \"%.128s\". A rule's target must be an "
                        "ECS cluster, SQS queue, SNS topic, log group or API destination.",
                        text_or(arn, ""));
}

static void check_ids_differ(struct check *check, const void *earlier, const void *element)
{
    const Events__Target *a = earlier, *b = element;

    if (text_same(a->id, b->id))
        check_parameter(check, "Two targets have the Id " QUOTED ".", a->id);
}

static const struct field_rule target_rules[] = {
    {"id", .text = check_id_member, .is_owner = true},
    {"arn", .text = check_target_kind},
    {.rules = event_target_rules},
    {"input", .valid = is_json_or_empty,
     .error = "The Input of the target {owner} is not valid JSON. Strings must be quoted."},
    {0},
};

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

static void check_total_bytes(struct check *check, size_t count, const void *elements)
{
    Events__PutEventsEntry *const *entries = elements;
    size_t bytes = 0;

    for (size_t i = 0; i < count; i++)
        bytes += entry_bytes(entries[i]);
    if (bytes > EVENTS_EVENT_BYTES)
        check_parameter(check,
                        "Total size of the entries in the request is over the limit of %d "
                        "bytes.",
                        EVENTS_EVENT_BYTES);
}

static const struct field_rule entry_rules[] = {
    {"event_bus_name", .max = EVENTS_ARN_CHARS},
    {"time", .max = LAST_TIME_MS,
     .error = "Time must be in seconds since 1970, and before the year 10000."},
    {0},
};

static void check_event(struct check *check, const char *text)
{
    scope(document_free) json_t *event = document_parse(text);

    if (!json_is_object(event))
        check_parameter(check, "Parameter Event is not valid: it must be a JSON object.");
}

/* ---- connections */

/* Apply checks that the type matches its parameters, because only apply sees the stored values. */
static void check_auth(struct check *check, const void *message)
{
    const Events__AuthParameters *auth = message;
    const Events__BasicAuthParameters *basic = auth->basic_auth_parameters;
    const Events__ApiKeyAuthParameters *key = auth->api_key_auth_parameters;

    if (basic && key)
        check_parameter(
            check,
            "A connection can have BasicAuthParameters or ApiKeyAuthParameters, but not both.");
    if (key)
        check_http_header(check, text_or(key->api_key_name, "ApiKeyValue"), key->api_key_value);
}

static bool has_no_colon(const char *text)
{
    return !strchr(text, ':');
}

static const struct field_rule auth_rules[] = {
    {.check = check_auth},
    {"basic_auth_parameters",
     .rules =
         RULES({"username", .max = PARAMETER_CHARS}, {"password", .max = PARAMETER_CHARS},
               {"username", .valid = has_no_colon, .error = "Username cannot contain a colon."})},
    {"invocation_http_parameters", .rules = http_parameter_rules},
    {0},
};

/* ---- API destinations */

static void check_endpoint(struct check *check, const char *text)
{
    const char *url = text_or(text, "");
    scope(text_free) char *error =
        strchr(url, '#') ? mem_string("Endpoint cannot contain a #")
                         : endpoint_problem(text_starts_with(url, "http:") ? "http" : "https", url);

    if (error)
        check_parameter(
            check, "InvocationEndpoint must be a URL such as https://example.com/hook: %s.", error);
}

static void check_connection(struct check *check, const char *arn)
{
    char name[EVENTS_NAME_CHARS + 1];

    if (!events_arn_name(arn, "events", "connection", name))
        check_parameter(check, "ConnectionArn must be an ARN returned by create-connection.");
}

#define CREATE .only = "CreateApiDestination"
#define UPDATE .only = "UpdateApiDestination", .optional = true
#define METHOD                                                                                     \
    .choices = CHOICES("POST", "GET", "HEAD", "OPTIONS", "PUT", "PATCH", "DELETE"),                \
    .error = "HttpMethod must be POST, GET, HEAD, OPTIONS, PUT, PATCH or DELETE."

/* ---- the rows */

const struct field_rule event_rules[] = {
    {"name", .except = "DescribeEventBus", .text = check_name_member},
    {"rule", .text = check_rule_member},
    {"resource_arn", .required = true, .error = "ResourceARN is required."},
    {"resource_arn", .max = EVENTS_ARN_CHARS},
    {"event_bus_name", .except = "ListRules ListRuleNamesByTarget", .max = EVENTS_ARN_CHARS},
    {"target_arn", .required = true, .error = "TargetArn is required."},
    {"name_prefix", .max = EVENTS_NAME_CHARS},
    {"limit", .min = 1, .max = EVENTS_LIST_PAGE},

    {.only = "PutRule", .check = check_trigger},
    {"state", .text = check_enabled_state},
    {"description", .max = EVENTS_DESCRIPTION_CHARS},
    {"role_arn", .text = check_role_arn},
    {"tags", .tags = true},
    {"tag_keys", .max = LIMIT_TAGS, .text = check_tag_key},

    {"targets", .missing = "Targets cannot be empty.", .max = IDS_MAX, .rules = target_rules,
     .pair = check_ids_differ},
    {"ids", .missing = "Ids cannot be empty.", .max = IDS_MAX, .text = check_id_member},

    {"entries", .missing = "Entries cannot be empty.", .max = EVENTS_PUT_ENTRIES,
     .rules = entry_rules, .list = check_total_bytes},
    {"event_pattern", .only = "TestEventPattern", .text = check_pattern},
    {"event", .max = EVENTS_EVENT_BYTES, .text = check_event},

    {"authorization_type", .choices = CHOICES("", "BASIC", "API_KEY"),
     .error =
         "Cais does not support the AuthorizationType \"{value}\": it must be BASIC or API_KEY."},
    {"auth_parameters", .rules = auth_rules},
    {"connection_arn", CREATE, .max = EVENTS_ARN_CHARS, .text = check_connection},
    {"connection_arn", UPDATE, .max = EVENTS_ARN_CHARS, .text = check_connection},
    {"invocation_endpoint", CREATE, .text = check_endpoint},
    {"invocation_endpoint", UPDATE, .text = check_endpoint},
    {"http_method", CREATE, .required = true, METHOD},
    {"http_method", UPDATE, METHOD},
    {"invocation_rate_limit_per_second", .min = 1, .max = RATE_MAX},
    {0},
};
