/* Validates CloudWatch Logs requests about groups (logs.proto). */
#include <string.h>

#include "proto/limits/ecs.h"
#include "proto/limits/names.h"
#include "proto/logs.pb-c.h"
#include "server/api/logs/api.h"
#include "server/api/logs/names.h"
#include "server/api/logs/retention.h"

enum { GROUPS_PAGE = 50 };

/* ---- members that several requests share */

static void check_group(struct check *check, const char *name)
{
    if (!name || !log_group_name_is_valid(name))
        check_parameter(
            check,
            "Value '" QUOTED
            "' at 'logGroupName' is invalid: it must have 1 to %u letters, digits and . - _ / #.",
            name ? name : "", LIMIT_NAME_CHARS);
}

static void check_resource(struct check *check, const char *arn)
{
    scope(text_free) char *name = arn && *arn == 'a' ? log_group_of(arn) : NULL;

    if (!name || strncmp(arn, "arn:", 4) != 0)
        check_parameter(
            check,
            "Value '" QUOTED
            "' at 'resourceArn' is invalid: it must be arn:aws:logs:REGION:ACCOUNT:log-group:NAME.",
            arn ? arn : "");
}

static void check_class(struct check *check, const char *class)
{
    if (class && *class && strcmp(class, "STANDARD") != 0)
        check_parameter(check,
                        "logGroupClass '" QUOTED "' is not supported by Cais: it must be STANDARD.",
                        class);
}

static void check_map(struct check *check, size_t count, Ecs__MapEntry *const *tags)
{
    check_count(check, "tags", count, LIMIT_TAGS);
    for (size_t i = 0; i < count && !check->problem; i++) {
        Ecs__Tag tag = ECS__TAG__INIT, *const one = &tag;

        tag.key = tags[i]->key;
        tag.value = tags[i]->value;
        check_tags(check, 1, &one);
    }
}

static void check_keys(struct check *check, const char *member, size_t count)
{
    if (count == 0)
        check_parameter(check, "%s must list at least one tag to remove.", member);
    check_count(check, member, count, LIMIT_TAGS);
}

/* ---- changes */

void validate_create_log_group(struct check *check, const void *message)
{
    const Logs__CreateLogGroupRequest *request = message;

    check_group(check, request->log_group_name);
    if (!check->problem && strncmp(request->log_group_name, "aws/", 4) == 0)
        check_parameter(check, "A log group's name may not begin with aws/.");
    check_class(check, request->log_group_class);
    check_map(check, request->n_tags, request->tags);
}

void validate_log_group_name(struct check *check, const void *message)
{
    check_group(check, access_text_in(message, "log_group_name"));
}

void validate_put_retention_policy(struct check *check, const void *message)
{
    const Logs__PutRetentionPolicyRequest *request = message;

    check_group(check, request->log_group_name);
    if (!retention_is_valid(request->retention_in_days))
        check_parameter(
            check,
            "Value '%d' at 'retentionInDays' must be one of 1, 3, 5, 7, 14, 30, 60, 90, 120, 150, "
            "180, 365, 400, 545, 731, 1096, 1827, 2192, 2557, 2922, 3288, 3653.",
            request->retention_in_days);
}

void validate_tag_log_resource(struct check *check, const void *message)
{
    const Logs__TagResourceRequest *request = message;

    check_resource(check, request->resource_arn);
    check_map(check, request->n_tags, request->tags);
}

void validate_untag_log_resource(struct check *check, const void *message)
{
    const Logs__UntagResourceRequest *request = message;

    check_resource(check, request->resource_arn);
    check_keys(check, "tagKeys", request->n_tag_keys);
}

void validate_tag_log_group(struct check *check, const void *message)
{
    const Logs__TagLogGroupRequest *request = message;

    check_group(check, request->log_group_name);
    check_map(check, request->n_tags, request->tags);
}

void validate_untag_log_group(struct check *check, const void *message)
{
    const Logs__UntagLogGroupRequest *request = message;

    check_group(check, request->log_group_name);
    check_keys(check, "tags", request->n_tags);
}

/* ---- reads */

void validate_list_tags_of_log_resource(struct check *check, const void *message)
{
    check_resource(check, ((const Logs__ListTagsForResourceRequest *)message)->resource_arn);
}

void validate_describe_log_groups(struct check *check, const void *message)
{
    const Logs__DescribeLogGroupsRequest *request = message;
    const char *prefix = request->log_group_name_prefix, *pattern = request->log_group_name_pattern;

    if (prefix && *prefix)
        check_group(check, prefix);
    if (prefix && *prefix && pattern && *pattern)
        check_parameter(check, "LogGroup name prefix and LogGroup name pattern are mutually "
                               "exclusive parameters.");
    check_length(check, "logGroupNamePattern", pattern, LIMIT_NAME_CHARS);
    check_class(check, request->log_group_class);
    check_range(check, "limit", request->has_limit, request->limit, 1, GROUPS_PAGE);
    check_count(check, "logGroupIdentifiers", request->n_log_group_identifiers, GROUPS_PAGE);
}
