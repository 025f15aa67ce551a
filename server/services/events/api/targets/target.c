#include "server/services/events/api/targets/target.h"

#include <string.h>
#include <strings.h>

#include "proto/codec/message.h"
#include "server/api/iam/names.h"
#include "server/api/kit/fields.h"
#include "server/api/logs/names.h"
#include "server/base/mem.h"
#include "server/model/arn/arn.h"
#include "server/services/events/api/json/document.h"
#include "server/services/events/api/names.h"
#include "server/services/events/api/targets/run_task.h"
#include "server/services/sns/api/names.h"

enum {
    PATH_CHARS = 256,
    PATHS_MAX = 100,
    GROUP_ID_CHARS = 128,
    PARAMETERS_MAX = 100,
    PARAMETER_CHARS = 512,
    RETRY_AGE_MIN_S = 60,
};

static bool has_prefix(const char *text, const char *prefix)
{
    return text && strncmp(text, prefix, strlen(prefix)) == 0;
}

static bool names_log_group(const char *arn)
{
    scope(text_free) char *group = arn_resource_part(arn, "logs") ? log_group_of(arn) : NULL;

    return group != NULL;
}

enum target_kind target_kind_of(const char *arn)
{
    char name[EVENTS_NAME_CHARS + 1];
    struct topic_reference topic;

    if (!arn)
        return TARGET_UNKNOWN;
    if (has_prefix(arn_resource_part(arn, "ecs"), "cluster/"))
        return TARGET_CLUSTER;
    if (*text_or(arn_resource_part(arn, "sqs"), ""))
        return TARGET_QUEUE;
    if (topic_reference_parse(arn, &topic) && !*topic.subscription)
        return TARGET_TOPIC;
    if (arn_resource_part(arn, "events") && bus_is_default(arn))
        return TARGET_BUS;
    if (events_arn_name(arn, "events", "api-destination", name))
        return TARGET_DESTINATION;
    return names_log_group(arn) ? TARGET_LOG_GROUP : TARGET_UNKNOWN;
}

bool target_is_fifo(const char *queue_arn)
{
    return text_same(strrchr(queue_arn, '.'), ".fifo");
}

Events__Target *target_of_schedule(const Scheduler__Target *target)
{
    return (Events__Target *)(target ? message_copy_as(&events__target__descriptor, &target->base)
                                     : message_new(&events__target__descriptor));
}

Events__Target target_of_rule(const Events__PutRuleRequest *rule, const Events__Target *target)
{
    Events__Target copy = *target;

    if (!text_or(copy.role_arn, NULL) && target_needs_role(target_kind_of(copy.arn)))
        copy.role_arn = rule->role_arn;
    return copy;
}

uint32_t target_retry_attempts(const Events__Target *target)
{
    const Events__RetryPolicy *policy = target->retry_policy;

    return policy && policy->has_maximum_retry_attempts ? (uint32_t)policy->maximum_retry_attempts
                                                        : RETRY_ATTEMPTS;
}

uint64_t target_retry_age_ms(const Events__Target *target)
{
    const Events__RetryPolicy *policy = target->retry_policy;
    bool is_set = policy && policy->has_maximum_event_age_in_seconds;

    return UINT64_C(1000) * (uint32_t)(is_set ? policy->maximum_event_age_in_seconds : RETRY_AGE_S);
}

const char *target_dead_letter_arn(const Events__Target *target)
{
    return target->dead_letter_config ? text_or(target->dead_letter_config->arn, NULL) : NULL;
}

/* ---- validation */

void check_role_arn(struct check *check, const char *arn)
{
    struct iam_arn parts;

    check_length(check, "RoleArn", arn, EVENTS_ARN_CHARS);
    if (text_or(arn, NULL) && !iam_arn_parse(arn, "role", &parts))
        check_parameter(check, "RoleArn \"" QUOTED "\" is not the ARN of a role.", arn);
}

static bool is_path_or_empty(const char *path)
{
    return !*path || json_path_is_valid(path);
}

#define BAD_PATH                                                                                   \
    .error = "{name} \"{value}\" must be a JSON path such as $.detail.containers[0].name."

static const struct field_rule path_rules[] = {
    {"key", .required = true, .max = PATH_CHARS, .charset = ALPHANUMERIC "_-",
     .error = "A name in InputPathsMap must have only letters, digits, _ and -."},
    {"value", .name = "InputPathsMap", .max = PATH_CHARS},
    {"value", .name = "InputPathsMap", .present = true, .valid = json_path_is_valid, BAD_PATH},
    {0},
};

static const struct field_rule transformer_rules[] = {
    {"input_template", .missing = "InputTransformer needs an InputTemplate.",
     .max = EVENTS_INPUT_CHARS},
    {"input_paths_map", .max = PATHS_MAX, .rules = path_rules},
    {0},
};

static void check_one_input(struct check *check, const void *message)
{
    const Events__Target *target = message;
    bool has_input = text_or(target->input, NULL), has_path = text_or(target->input_path, NULL);

    if (has_input + has_path + (target->input_transformer != NULL) > 1)
        check_parameter(check, "Only one of Input, InputPath and InputTransformer may be given.");
}

/* The HTTP client sets these itself. User values would change where the request goes or where it
 * ends. */
static bool is_reserved_header(const char *name)
{
    static const char *const reserved[] = {"Host",   "Content-Length", "Transfer-Encoding",
                                           "Expect", "Connection",     "Upgrade"};

    for (size_t i = 0; i < sizeof reserved / sizeof *reserved; i++)
        if (strcasecmp(name, reserved[i]) == 0)
            return true;
    return false;
}

void check_http_header(struct check *check, const char *name, const char *value)
{
    name = text_or(name, "");
    check_length(check, "A header's name", name, PARAMETER_CHARS);
    check_length(check, "A header's value", value, PARAMETER_CHARS);
    if (!*name || name[strspn(name, ALPHANUMERIC "!#$%&'*+-.^_`|~")])
        check_parameter(check, "\"" QUOTED "\" is not a valid HTTP header name.", name);
    if (is_reserved_header(name))
        check_parameter(check, "The header %s cannot be set.", name);
    for (const char *at = text_or(value, ""); *at; at++)
        if ((*at < ' ' && *at != '\t') || *at > '~')
            check_parameter(check, "The header " QUOTED " must contain only printable ASCII.",
                            name);
}

static void check_header_entry(struct check *check, const void *entry)
{
    check_http_header(check, field_text(entry, "key"), field_text(entry, "value"));
}

#define QUERY .name = "QueryStringParameters", .max = PARAMETER_CHARS

const struct field_rule http_parameter_rules[] = {
    {"path_parameter_values", .max = PARAMETERS_MAX},
    {"header_parameters", .max = PARAMETERS_MAX},
    {"query_string_parameters", .max = PARAMETERS_MAX},
    {"path_parameter_values", .max_each = PARAMETER_CHARS},
    {"header_parameters", .check = check_header_entry},
    {"query_string_parameters", .rules = RULES({"key", QUERY}, {"value", QUERY})},
    {0},
};

static void check_queue(struct check *check, const Events__Target *target)
{
    const char *group = target->sqs_parameters ? target->sqs_parameters->message_group_id : NULL;

    if (target_is_fifo(target->arn) && !text_or(group, NULL))
        check_parameter(check, "A FIFO queue target must have SqsParameters.MessageGroupId.");
}

/* A constant Input is checked now. Input derived from an event is checked when the event
 * arrives. */
static void check_cluster_target(struct check *check, const Events__Target *target)
{
    scope(message_free) ProtobufCMessage *request = NULL;
    scope(text_free) char *error = NULL;

    if (!target->ecs_parameters) {
        check_parameter(check, "A cluster target must have EcsParameters.");
        return;
    }
    error = run_task_request(target, text_or(target->input, NULL), &request);
    if (error)
        check_parameter(check, "%s", error);
}

static void check_dead_letter_queue(struct check *check, const char *queue)
{
    if (text_or(queue, NULL) && (target_kind_of(queue) != TARGET_QUEUE || target_is_fifo(queue)))
        check_parameter(check, "DeadLetterConfig.Arn must be the ARN of a standard queue.");
}

static void check_members_fit_kind(struct check *check, const void *message)
{
    const Events__Target *target = message;
    enum target_kind kind = target_kind_of(target->arn);

    if (kind != TARGET_CLUSTER && target->ecs_parameters)
        check_parameter(check, "EcsParameters are only valid if the target's Arn is a cluster.");
    if (kind != TARGET_QUEUE && message_has_non_default(&target->base, "sqs_parameters"))
        check_parameter(check, "SqsParameters are only valid if the target is a queue.");
    if (kind != TARGET_DESTINATION && message_has_non_default(&target->base, "http_parameters"))
        check_parameter(check,
                        "HttpParameters are only valid if the target is an API destination.");
    if (kind == TARGET_QUEUE)
        check_queue(check, target);
    if (kind == TARGET_CLUSTER && !check->problem)
        check_cluster_target(check, target);
}

const struct field_rule event_target_rules[] = {
    {"arn", .max = EVENTS_ARN_CHARS},
    {"role_arn", .text = check_role_arn},
    {.check = check_one_input},
    {"input", .max = EVENTS_INPUT_CHARS},
    {"input_path", .max = PATH_CHARS},
    {"input_path", .valid = is_path_or_empty, BAD_PATH},
    {"input_transformer", .rules = transformer_rules},
    {"dead_letter_config",
     .rules = RULES({"arn", .name = "DeadLetterConfig.Arn", .max = EVENTS_ARN_CHARS,
                     .text = check_dead_letter_queue})},
    {"retry_policy",
     .rules = RULES({"maximum_retry_attempts", .max = RETRY_ATTEMPTS},
                    {"maximum_event_age_in_seconds", .min = RETRY_AGE_MIN_S, .max = RETRY_AGE_S})},
    {.check = check_members_fit_kind},
    {"http_parameters", .rules = http_parameter_rules},
    {"sqs_parameters", .rules = RULES({"message_group_id", .max = GROUP_ID_CHARS})},
    {0},
};
