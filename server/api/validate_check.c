#include "server/api/validate_check.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proto/arn/arn.h"
#include "proto/base/bytes.h"
#include "proto/base/must.h"
#include "proto/codec/json_name.h"
#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "proto/limits/api.h"
#include "proto/limits/ecs.h"
#include "proto/limits/names.h"
#include "proto/task/listen_variables.h"
#include "proto/task/task_network.h"
#include "server/api/ecs/task/task_tags.h"

void check_refuse(struct check *check, Command__ErrorCode code, const char *format, ...)
{
    char text[512];
    va_list args;

    if (check->problem)
        return;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    check->problem = problem_new(code, "%s", text);
}

void check_unsupported(struct check *check, bool is_requested, const char *member)
{
    if (is_requested)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_UNSUPPORTED_FEATURE,
                     "%s is not supported by Cais.", member);
}

void check_unsupported_fields(struct check *check, const ProtobufCMessage *message,
                              const char *prefix, const char *const *fields, size_t count)
{
    for (size_t i = 0; i < count && !check->problem; i++) {
        scope(buffer_fini) struct buffer name = {0};

        if (!message_has_non_default(message, fields[i]))
            continue;
        buffer_append_text(&name, prefix);
        json_name_append(message->descriptor, fields[i], &name);
        check_unsupported(check, true, buffer_text(&name));
    }
}

void check_range(struct check *check, const char *member, bool has, int64_t value, int64_t low,
                 int64_t high)
{
    if (has && (value < low || value > high))
        check_parameter(check, "Invalid %s: %lld. The value should be between %lld and %lld.",
                        member, (long long)value, (long long)low, (long long)high);
}

void check_length(struct check *check, const char *member, const char *text, size_t max)
{
    if (text && strlen(text) > max)
        check_parameter(check, "%s longer than %zu.", member, max);
}

void check_count(struct check *check, const char *member, size_t count, size_t max)
{
    if (count > max)
        check_parameter(check, "%s cannot have more than %zu elements.", member, max);
}

void check_name(struct check *check, const char *member, const char *name)
{
    if (!name)
        return;
    if (!*name)
        check_parameter(check, "%s can not be blank.", member);
    check_length(check, member, name, LIMIT_NAME_CHARS);
    if (!name_is_valid(name))
        check_parameter(check,
                        "%s contains invalid characters. Letters, numbers, hyphens and "
                        "underscores are allowed.",
                        member);
}

void check_cluster(struct check *check, const char *cluster)
{
    char *name = NULL;

    if (arn_parse_cluster(cluster, &name) == ARN_MALFORMED)
        check_parameter(check, "Invalid cluster identifier: " QUOTED, cluster);
    free(name);
}

void check_service(struct check *check, const char *service)
{
    char *name = NULL;

    if (!service || !*service)
        check_parameter(check, "Service can not be blank.");
    else if (arn_parse_member(service, "service", &name) == ARN_MALFORMED)
        check_parameter(check, "Invalid service identifier: " QUOTED, service);
    free(name);
}

/* ECS detects a malformed id by its length. Early ECS ids were 36-character UUIDs; Cais has none,
 * so they are accepted here and simply not found. */
static void check_id(struct check *check, const char *what, const char *kind, const char *text)
{
    bool is_first = !check->problem;
    char *id = NULL;

    if (arn_parse_member(text, kind, &id) == ARN_MALFORMED)
        check_parameter(check, "Invalid identifier: " QUOTED, text);
    else if (strlen(id) != ARN_ID_CHARS && strlen(id) != 36)
        check_parameter(check, "%s length should be one of [%d,36]", what, ARN_ID_CHARS);
    check->no_id |= is_first && check->problem;
    free(id);
}

void check_task(struct check *check, const char *task)
{
    if (!task || !*task)
        check_parameter(check, "Task can not be blank.");
    else
        check_id(check, "taskId", "task", task);
}

void check_container_instance(struct check *check, const char *instance)
{
    if (!instance || !*instance)
        check_parameter(check, "Container instance can not be blank.");
    else
        check_id(check, "containerInstanceId", "container-instance", instance);
}

void check_task_definition(struct check *check, const char *definition)
{
    const char *colon = definition ? strrchr(definition, ':') : NULL;
    char *family = NULL;
    uint32_t revision;

    if (!definition || !*definition)
        check_client(check, "TaskDefinition can not be blank.");
    else if (arn_parse_task_definition(definition, &family, &revision) == 0)
        free(family);
    else if (colon && strspn(colon + 1, "0123456789") != strlen(colon + 1))
        check_client(check, "Invalid revision number. Number: " QUOTED, colon + 1);
    else
        check_client(check, "Invalid task definition identifier: " QUOTED, definition);
}

void check_page(struct check *check, bool has_max_results, int32_t max_results)
{
    check_range(check, "maxResults", has_max_results, max_results, 1, LIMIT_PAGE);
}

/* ECS allows letters, numbers and spaces of any script, and _ . : / = + - @. Only ASCII characters
 * are checked. */
static bool is_tag_text(const char *text)
{
    for (; *text; text++) {
        unsigned char c = (unsigned char)*text;

        if (c < 0x80 && !strchr("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
                                " _.:/=+-@",
                                c))
            return false;
    }
    return true;
}

/* Count code points, which is what ECS limits. */
static size_t count_characters(const char *text)
{
    size_t count = 0;

    for (; *text; text++)
        count += ((unsigned char)*text & 0xc0) != 0x80;
    return count;
}

void check_tag_key(struct check *check, const char *key)
{
    if (tag_is_managed(key))
        check_parameter(check, "Tag keys starting with 'aws:' are reserved for system use.");
}

static void check_tag(struct check *check, const Ecs__Tag *tag)
{
    const char *value = tag->value ? tag->value : "";

    if (!tag->key || !*tag->key) {
        check_parameter(check, "Tag key can not be blank.");
        return;
    }
    if (count_characters(tag->key) > LIMIT_TAG_KEY_CHARS)
        check_parameter(check, "Tag key longer than %u.", LIMIT_TAG_KEY_CHARS);
    if (count_characters(value) > LIMIT_TAG_VALUE_CHARS)
        check_parameter(check, "Tag value longer than %u.", LIMIT_TAG_VALUE_CHARS);
    check_tag_key(check, tag->key);
    if (!is_tag_text(tag->key) || !is_tag_text(value))
        check_parameter(check, "Tag '" QUOTED "' contains invalid characters.", tag->key);
}

void check_tags(struct check *check, size_t count, Ecs__Tag *const *tags)
{
    check_count(check, "tags", count, LIMIT_TAGS);
    for (size_t i = 0; i < count && !check->problem; i++) {
        check_tag(check, tags[i]);
        for (size_t other = 0; other < i && !check->problem; other++)
            if (strcmp(tags[i]->key, tags[other]->key) == 0)
                check_parameter(check, "Duplicate tag keys found: " QUOTED, tags[i]->key);
    }
    if (!listen_variables_is_valid(listen_variables_tag(count, tags)))
        check_parameter(check, "The tag " LISTEN_VARIABLES_TAG " must be on or off.");
}

void check_plain_tags(struct check *check, size_t count, Secrets__Tag *const *tags)
{
    Ecs__Tag plain[LIMIT_TAGS], *list[LIMIT_TAGS];

    check_count(check, "Tags", count, LIMIT_TAGS);
    if (count > LIMIT_TAGS)
        return;
    for (size_t i = 0; i < count; i++) {
        ecs__tag__init(&plain[i]);
        plain[i].key = tags[i]->key;
        plain[i].value = tags[i]->value;
        list[i] = &plain[i];
    }
    check_tags(check, count, list);
}

void check_client_token(struct check *check, const char *token, size_t max)
{
    check_length(check, "clientToken", token, max);
    for (const char *at = token ? token : ""; *at; at++)
        if (*at < '!' || *at > '~')
            check_parameter(check, "clientToken contains invalid characters.");
}

void check_propagate_tags(struct check *check, bool has, Ecs__PropagateTags__Value value)
{
    if (has && value == ECS__PROPAGATE_TAGS__VALUE__SERVICE)
        check_parameter(check, "propagateTags SERVICE is for the tasks of services. Specify "
                               "TASK_DEFINITION or NONE and try again.");
}

void check_platform_version(struct check *check, const char *version, bool may_be_fargate)
{
    if (!version || !*version)
        return;
    if (!may_be_fargate)
        check_parameter(check, "The platform version must be null when specifying an EC2 launch "
                               "type.");
    if (strcmp(version, "LATEST") != 0 && strcmp(version, "1.4.0") != 0)
        check_parameter(check,
                        "The specified platform version does not exist: use LATEST or 1.4.0.");
}

/* Whether the task definition needs a network configuration is checked by apply. */
void check_network(struct check *check, const Ecs__NetworkConfiguration *network,
                   bool may_be_fargate)
{
    const Ecs__AwsVpcConfiguration *vpc = network ? network->awsvpc_configuration : NULL;

    if (!vpc)
        return;
    if (vpc->n_subnets == 0)
        check_parameter(check, "subnets can not be empty.");
    check_count(check, "subnets", vpc->n_subnets, LIMIT_SUBNETS);
    for (size_t i = 0; i < vpc->n_subnets && !check->problem; i++)
        if (!subnet_zone(vpc->subnets[i]))
            check_parameter(check,
                            "The subnet ID '" QUOTED
                            "' does not exist: a zone's subnet is named subnet-ZONE.",
                            vpc->subnets[i]);
    check_count(check, "securityGroups", vpc->n_security_groups, LIMIT_SECURITY_GROUPS);
    for (size_t i = 0; i < vpc->n_security_groups && !check->problem; i++)
        if (!security_group_is_aws_id(vpc->security_groups[i]))
            check_parameter(check, "The security group ID '" QUOTED "' does not exist.",
                            vpc->security_groups[i]);
    if (!may_be_fargate && vpc->has_assign_public_ip &&
        vpc->assign_public_ip == ECS__ASSIGN_PUBLIC_IP__VALUE__ENABLED)
        check_parameter(check, "Assign public IP is not supported for this launch type.");
}
