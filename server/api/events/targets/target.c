#include "server/api/events/targets/target.h"

#include <string.h>
#include <strings.h>

#include "proto/arn/arn.h"
#include "proto/base/mem.h"
#include "proto/codec/message.h"
#include "server/api/events/content/document.h"
#include "server/api/events/names.h"
#include "server/api/events/targets/run_task.h"
#include "server/api/iam/names.h"
#include "server/api/logs/names.h"
#include "server/api/sns/names.h"

#define LETTERS_AND_DIGITS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"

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

static void check_path(struct check *check, const char *member, const char *path)
{
    check_length(check, member, path, PATH_CHARS);
    if (!json_path_is_valid(path))
        check_parameter(
            check, "%s \"" QUOTED "\" must be a JSON path such as $.detail.containers[0].name.",
            member, text_or(path, ""));
}

static void check_transformer(struct check *check, const Events__InputTransformer *transformer)
{
    if (!text_or(transformer->input_template, NULL))
        check_parameter(check, "InputTransformer needs an InputTemplate.");
    check_length(check, "InputTemplate", transformer->input_template, EVENTS_INPUT_CHARS);
    check_count(check, "InputPathsMap", transformer->n_input_paths_map, PATHS_MAX);
    for (size_t i = 0; i < transformer->n_input_paths_map; i++) {
        const char *name = text_or(transformer->input_paths_map[i]->key, "");

        if (!*name || strlen(name) > PATH_CHARS || name[strspn(name, LETTERS_AND_DIGITS "_-")])
            check_parameter(check,
                            "A name in InputPathsMap must have only letters, digits, _ and -.");
        check_path(check, "InputPathsMap", transformer->input_paths_map[i]->value);
    }
}

static void check_input(struct check *check, const Events__Target *target)
{
    bool has_input = text_or(target->input, NULL), has_path = text_or(target->input_path, NULL);

    if (has_input + has_path + (target->input_transformer != NULL) > 1)
        check_parameter(check, "Only one of Input, InputPath and InputTransformer may be given.");
    check_length(check, "Input", target->input, EVENTS_INPUT_CHARS);
    if (has_path)
        check_path(check, "InputPath", target->input_path);
    if (target->input_transformer)
        check_transformer(check, target->input_transformer);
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
    if (!*name || name[strspn(name, LETTERS_AND_DIGITS "!#$%&'*+-.^_`|~")])
        check_parameter(check, "\"" QUOTED "\" is not a valid HTTP header name.", name);
    if (is_reserved_header(name))
        check_parameter(check, "The header %s cannot be set.", name);
    for (const char *at = text_or(value, ""); *at; at++)
        if ((*at < ' ' && *at != '\t') || *at > '~')
            check_parameter(check, "The header " QUOTED " must contain only printable ASCII.",
                            name);
}

static void check_http_parameters(struct check *check, const Events__HttpParameters *http)
{
    check_count(check, "PathParameterValues", http->n_path_parameter_values, PARAMETERS_MAX);
    check_count(check, "HeaderParameters", http->n_header_parameters, PARAMETERS_MAX);
    check_count(check, "QueryStringParameters", http->n_query_string_parameters, PARAMETERS_MAX);
    for (size_t i = 0; i < http->n_path_parameter_values; i++)
        check_length(check, "PathParameterValues", http->path_parameter_values[i], PARAMETER_CHARS);
    for (size_t i = 0; i < http->n_header_parameters; i++)
        check_http_header(check, http->header_parameters[i]->key,
                          http->header_parameters[i]->value);
    for (size_t i = 0; i < http->n_query_string_parameters; i++) {
        const Ecs__MapEntry *entry = http->query_string_parameters[i];

        check_length(check, "QueryStringParameters", entry->key, PARAMETER_CHARS);
        check_length(check, "QueryStringParameters", entry->value, PARAMETER_CHARS);
    }
}

static void check_queue(struct check *check, const Events__Target *target)
{
    const char *group = target->sqs_parameters ? target->sqs_parameters->message_group_id : NULL;

    check_length(check, "MessageGroupId", group, GROUP_ID_CHARS);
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

static void check_retries(struct check *check, const Events__Target *target)
{
    const Events__RetryPolicy *policy = target->retry_policy;
    const char *queue = target_dead_letter_arn(target);

    check_length(check, "DeadLetterConfig.Arn", queue, EVENTS_ARN_CHARS);
    if (queue && (target_kind_of(queue) != TARGET_QUEUE || target_is_fifo(queue)))
        check_parameter(check, "DeadLetterConfig.Arn must be the ARN of a standard queue.");
    if (!policy)
        return;
    check_range(check, "MaximumRetryAttempts", policy->has_maximum_retry_attempts,
                policy->maximum_retry_attempts, 0, RETRY_ATTEMPTS);
    check_range(check, "MaximumEventAgeInSeconds", policy->has_maximum_event_age_in_seconds,
                policy->maximum_event_age_in_seconds, RETRY_AGE_MIN_S, RETRY_AGE_S);
}

void check_event_target(struct check *check, const Events__Target *target)
{
    enum target_kind kind = target_kind_of(target->arn);

    check_length(check, "Arn", target->arn, EVENTS_ARN_CHARS);
    check_role_arn(check, target->role_arn);
    check_input(check, target);
    check_retries(check, target);
    if (kind != TARGET_CLUSTER && target->ecs_parameters)
        check_parameter(check, "EcsParameters are only valid if the target's Arn is a cluster.");
    if (kind != TARGET_QUEUE && message_has_non_default(&target->base, "sqs_parameters"))
        check_parameter(check, "SqsParameters are only valid if the target is a queue.");
    if (kind != TARGET_DESTINATION && message_has_non_default(&target->base, "http_parameters"))
        check_parameter(check,
                        "HttpParameters are only valid if the target is an API destination.");
    if (target->http_parameters)
        check_http_parameters(check, target->http_parameters);
    if (kind == TARGET_QUEUE)
        check_queue(check, target);
    if (kind == TARGET_CLUSTER && !check->problem)
        check_cluster_target(check, target);
}
