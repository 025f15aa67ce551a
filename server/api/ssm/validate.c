/* Validation of Systems Manager Parameter Store requests (parameters.proto). */
#include <string.h>

#include "proto/limits/ecs.h"
#include "proto/limits/secrets.h"
#include "server/api/kms/keys.h"
#include "server/api/ssm/api.h"
#include "server/api/ssm/names.h"
#include "server/api/ssm/public.h"
#include "server/base/text.h"

#define check_valid(check, ...)                                                                    \
    check_refuse((check), COMMAND__ERROR_CODE__ERROR_VALIDATION, __VA_ARGS__)

static void check_given_name(struct check *check, const char *name)
{
    if (!name || !*name || strlen(name) > LIMIT_SECRET_ID_CHARS)
        check_valid(check, "Parameter name is missing or invalid.");
}

static void check_new_name(struct check *check, const void *message)
{
    const Parameters__PutParameterRequest *request = message;

    if (!request->name || !parameter_name_is_valid(request->name))
        check_valid(check,
                    "Parameter name must be a fully qualified name: up to %u letters, digits and "
                    "-_. characters. A name that contains slashes must start with one.",
                    LIMIT_NAME_CHARS);
    else if ((!request->overwrite && parameter_name_is_reserved(request->name)) ||
             text_starts_with(request->name, PUBLIC_PARAMETERS))
        check_valid(check, "Parameter name: can't be prefixed with \"aws\" or \"ssm\" "
                           "(case-insensitive).");
}

static void check_overwrite(struct check *check, const void *message)
{
    const Parameters__PutParameterRequest *request = message;

    if (request->overwrite && request->n_tags > 0)
        check_valid(check,
                    "Invalid request: tags and overwrite can't be used together. To create "
                    "a parameter with tags, please remove overwrite flag. To update tags for "
                    "an existing parameter, please use AddTagsToResource or "
                    "RemoveTagsFromResource.");
}

static void check_key(struct check *check, const char *key)
{
    if (key && *key && !aws_key_matches("ssm", key))
        check_parameter(check, "KeyId is not supported: " AWS_KEY_EXPECTED("ssm."));
}

static void check_path(struct check *check, const char *path)
{
    if (!path || *path != '/')
        check_valid(check, "The parameter path must begin with a forward slash.");
}

static void check_filter_key(struct check *check, const char *text)
{
    const char *key = text ? text : "";

    if (strcmp(key, "Name") != 0 && strcmp(key, "Type") != 0 && strcmp(key, "Path") != 0 &&
        strncmp(key, "tag:", 4) != 0)
        check_valid(
            check, "Filter key must be Name, Type, Path or tag:KEY; '" QUOTED "' is not supported.",
            key);
}

static const struct field_rule filter_rules[] = {
    {"key", .text = check_filter_key},
    {"option", .choices = CHOICES("Equals", "BeginsWith", "Contains", "Recursive", "OneLevel"),
     .error = "Filter option '{value}' is not supported."},
    {"values", .max = LIMIT_TAGS},
    {0},
};

const struct field_rule parameter_rules[] = {
    {.only = "PutParameter", .check = check_new_name},
    {"name", .text = check_given_name},
    {"names", .required = true, .max = LIMIT_PARAMETER_NAMES, .text = check_given_name,
     .error = "Names must have 1 to {max} entries."},
    {"resource_type", .required = true, .choices = CHOICES("Parameter"),
     .error = "ResourceType must be Parameter."},
    {"resource_id", .text = check_given_name},
    {"value", .required = true, .max = LIMIT_PARAMETER_BYTES,
     .error = "A parameter value must have 1 to {max} bytes."},
    {"type", .choices = CHOICES("", PARAMETER_STRING, PARAMETER_STRING_LIST, PARAMETER_SECURE),
     .error = "Type must be String, StringList or SecureString."},
    {"key_id", .text = check_key},
    {"allowed_pattern", .unsupported = true},
    {"policies", .unsupported = true},
    /* Terraform retries without a tier if the message has "Tier is not supported". */
    {"tier", .choices = CHOICES("", "Standard"),
     .error = "Tier is not supported: only Standard is available."},
    {"data_type", .choices = CHOICES("", "text"), .error = "Only the DataType text is supported."},
    {.only = "PutParameter", .check = check_overwrite},
    {"description", .max = LIMIT_REASON_CHARS},
    {"tags", .tags = true},
    {"tag_keys", .max = LIMIT_TAGS},
    {"path", .text = check_path},
    {"filters", .max = LIMIT_SECRET_FILTERS, .rules = filter_rules},
    {"parameter_filters", .max = LIMIT_SECRET_FILTERS, .rules = filter_rules},
    {"max_results", .only = "GetParametersByPath", .min = 1, .max = 10},
    {"max_results", .min = 1, .max = 50},
    {"shared", .unsupported = true},
    {0},
};
