/* Validates CloudWatch Logs requests about groups (logs.proto). */
#include <string.h>

#include "proto/limits/ecs.h"
#include "proto/limits/names.h"
#include "proto/logs.pb-c.h"
#include "server/api/logs/api.h"
#include "server/api/logs/names.h"
#include "server/base/text.h"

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

    if (!name || !text_starts_with(arn, "arn:"))
        check_parameter(
            check,
            "Value '" QUOTED
            "' at 'resourceArn' is invalid: it must be arn:aws:logs:REGION:ACCOUNT:log-group:NAME.",
            arn ? arn : "");
}

/* ---- members of one request */

static void check_new_group(struct check *check, const char *name)
{
    if (name && text_starts_with(name, "aws/"))
        check_parameter(check, "A log group's name may not begin with aws/.");
}

bool retention_is_valid(int32_t days)
{
    static const int32_t known[] = {1,   3,   5,   7,   14,   30,   60,   90,   120,  150,  180,
                                    365, 400, 545, 731, 1096, 1827, 2192, 2557, 2922, 3288, 3653};

    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (known[i] == days)
            return true;
    return false;
}

static void check_retention(struct check *check, const void *message)
{
    const Logs__PutRetentionPolicyRequest *request = message;

    if (!retention_is_valid(request->retention_in_days))
        check_parameter(
            check,
            "Value '%d' at 'retentionInDays' must be one of 1, 3, 5, 7, 14, 30, 60, 90, 120, 150, "
            "180, 365, 400, 545, 731, 1096, 1827, 2192, 2557, 2922, 3288, 3653.",
            request->retention_in_days);
}

static void check_name_filters(struct check *check, const void *message)
{
    const Logs__DescribeLogGroupsRequest *request = message;
    const char *prefix = request->log_group_name_prefix, *pattern = request->log_group_name_pattern;

    if (prefix && *prefix)
        check_group(check, prefix);
    if (prefix && *prefix && pattern && *pattern)
        check_parameter(check, "LogGroup name prefix and LogGroup name pattern are mutually "
                               "exclusive parameters.");
}

/* These check the group themselves, with other messages (validate_events.c). */
#define STREAM_OPERATIONS                                                                          \
    "CreateLogStream DeleteLogStream DescribeLogStreams PutLogEvents GetLogEvents FilterLogEvents"

const struct field_rule log_group_rules[] = {
    {"apply_on_transformed_logs", .unsupported = true},
    {"log_group_name", .except = "DescribeMetricFilters " STREAM_OPERATIONS, .text = check_group},
    {"log_group_name", .only = "DescribeMetricFilters", .optional = true, .text = check_group},
    {"log_group_name", .only = "CreateLogGroup", .text = check_new_group},
    {"resource_arn", .text = check_resource},
    {.only = "PutRetentionPolicy", .check = check_retention},
    {.only = "DescribeLogGroups", .check = check_name_filters},
    {"log_group_name_pattern", .max = LIMIT_NAME_CHARS},
    {"log_group_class", .choices = CHOICES("", "STANDARD"),
     .error = "logGroupClass '{value}' is not supported by Cais: it must be STANDARD."},
    {"limit", .only = "DescribeLogGroups", .min = 1, .max = GROUPS_PAGE},
    {"log_group_identifiers", .max = GROUPS_PAGE},
    {"tags", .only = "UntagLogGroup", .required = true,
     .error = "tags must list at least one tag to remove."},
    {"tags", .max = LIMIT_TAGS},
    {"tags", .except = "UntagLogGroup", .check = check_tag_entry},
    {"tag_keys", .required = true, .error = "tagKeys must list at least one tag to remove."},
    {"tag_keys", .max = LIMIT_TAGS},
    {0},
};
