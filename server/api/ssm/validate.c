/* Requests of Systems Manager's Parameter Store (parameters.proto). */
#include <string.h>

#include "proto/codec/json_name.h"
#include "proto/codec/message.h"
#include "proto/limits/ecs.h"
#include "proto/limits/names.h"
#include "proto/limits/secrets.h"
#include "proto/parameters.pb-c.h"
#include "server/api/ssm/api.h"
#include "server/api/ssm/names.h"
#include "server/api/validate_check.h"

#define check_valid(check, ...)                                                                    \
    check_refuse((check), COMMAND__ERROR_CODE__ERROR_VALIDATION, __VA_ARGS__)

/* ---- members that several requests have */

static void check_given_name(struct check *check, const char *name)
{
    if (!name || !*name || strlen(name) > LIMIT_SECRET_ID_CHARS)
        check_valid(check, "A parameter's name is missing, or is none.");
}

static void check_names(struct check *check, size_t count, char *const *names)
{
    if (count == 0 || count > LIMIT_PARAMETER_NAMES)
        check_valid(check, "1 to %u names are given at a time.", LIMIT_PARAMETER_NAMES);
    for (size_t i = 0; i < count && !check->problem; i++)
        check_given_name(check, names[i]);
}

static void check_resource(struct check *check, const char *type, const char *id)
{
    if (!type || strcmp(type, "Parameter") != 0)
        check_valid(check, "There is no ResourceType here but Parameter.");
    check_given_name(check, id);
}

static bool is_one_of(const char *text, const char *const *known)
{
    while (*known && strcmp(text, *known) != 0)
        known++;
    return *known;
}

/* ---- changes */

static void check_type(struct check *check, const char *type)
{
    static const char *const types[] = {PARAMETER_STRING, PARAMETER_STRING_LIST, PARAMETER_SECURE,
                                        NULL};

    if (type && *type && !is_one_of(type, types))
        check_valid(check, "Type is String, StringList or SecureString.");
}

/* Refuse members that Cais does not honour. Those that name the default may be there. */
static void check_not_offered(struct check *check, const Parameters__PutParameterRequest *request)
{
    static const char *const others[] = {"key_id", "allowed_pattern", "policies", NULL};

    for (const char *const *field = others; *field && !check->problem; field++) {
        scope(buffer_fini) struct buffer name = {0};

        json_name_append(request->base.descriptor, *field, &name);
        if (message_asks(&request->base, *field))
            check_valid(check, "%s is not supported by Cais.", buffer_text(&name));
    }
    if (request->tier && *request->tier && strcmp(request->tier, "Standard") != 0)
        check_valid(check, "Tier is not supported, but Standard.");
    if (request->data_type && *request->data_type && strcmp(request->data_type, "text") != 0)
        check_valid(check, "DataType is not supported, but text.");
}

void validate_put_parameter(struct check *check, const void *message)
{
    const Parameters__PutParameterRequest *request = message;

    if (!request->name || !parameter_name_is_valid(request->name))
        check_valid(check,
                    "Parameter name must be a fully qualified name: up to %u letters, digits and "
                    "-_. and, if it has slashes, one before each part.",
                    LIMIT_NAME_CHARS);
    else if (!request->overwrite && parameter_name_is_reserved(request->name))
        check_valid(check, "Parameter name: can't be prefixed with \"aws\" or \"ssm\" "
                           "(case-insensitive).");
    if (!request->value || !*request->value || strlen(request->value) > LIMIT_PARAMETER_BYTES)
        check_valid(check, "A parameter's value has 1 to %u bytes.", LIMIT_PARAMETER_BYTES);
    check_type(check, request->type);
    check_not_offered(check, request);
    if (request->overwrite && request->n_tags > 0)
        check_valid(check,
                    "Invalid request: tags and overwrite can't be used together. To create "
                    "a parameter with tags, please remove overwrite flag. To update tags for "
                    "an existing parameter, please use AddTagsToResource or "
                    "RemoveTagsFromResource.");
    check_length(check, "Description", request->description, LIMIT_REASON_CHARS);
    check_plain_tags(check, request->n_tags, request->tags);
}

void validate_delete_parameter(struct check *check, const void *message)
{
    check_given_name(check, ((const Parameters__DeleteParameterRequest *)message)->name);
}

void validate_delete_parameters(struct check *check, const void *message)
{
    const Parameters__DeleteParametersRequest *request = message;

    check_names(check, request->n_names, request->names);
}

void validate_add_tags_to_resource(struct check *check, const void *message)
{
    const Parameters__AddTagsToResourceRequest *request = message;

    check_resource(check, request->resource_type, request->resource_id);
    check_plain_tags(check, request->n_tags, request->tags);
}

void validate_remove_tags_from_resource(struct check *check, const void *message)
{
    const Parameters__RemoveTagsFromResourceRequest *request = message;

    check_resource(check, request->resource_type, request->resource_id);
    check_count(check, "TagKeys", request->n_tag_keys, LIMIT_TAGS);
}

/* ---- questions */

void validate_get_parameter(struct check *check, const void *message)
{
    check_given_name(check, ((const Parameters__GetParameterRequest *)message)->name);
}

void validate_get_parameter_history(struct check *check, const void *message)
{
    const Parameters__GetParameterHistoryRequest *request = message;

    check_given_name(check, request->name);
    check_range(check, "MaxResults", request->has_max_results, request->max_results, 1, 50);
}

void validate_get_parameters(struct check *check, const void *message)
{
    const Parameters__GetParametersRequest *request = message;

    check_names(check, request->n_names, request->names);
}

static void check_filter(struct check *check, const Parameters__ParameterStringFilter *filter)
{
    static const char *const keys[] = {"Name", "Type", "Path", NULL};
    static const char *const options[] = {"Equals",    "BeginsWith", "Contains",
                                          "Recursive", "OneLevel",   NULL};
    const char *key = filter->key ? filter->key : "";

    if (!is_one_of(key, keys) && strncmp(key, "tag:", 4) != 0)
        check_valid(check,
                    "Parameters are filtered by Name, Type, Path and tag:KEY; '" QUOTED
                    "' is not supported.",
                    key);
    if (filter->option && !is_one_of(filter->option, options))
        check_valid(check, "The option '" QUOTED "' of a filter is not supported.", filter->option);
    check_count(check, "Values", filter->n_values, LIMIT_TAGS);
}

static void check_filters(struct check *check, size_t count,
                          Parameters__ParameterStringFilter *const *filters)
{
    check_count(check, "ParameterFilters", count, LIMIT_SECRET_FILTERS);
    for (size_t i = 0; i < count && !check->problem; i++)
        check_filter(check, filters[i]);
}

void validate_get_parameters_by_path(struct check *check, const void *message)
{
    const Parameters__GetParametersByPathRequest *request = message;

    if (!request->path || *request->path != '/')
        check_valid(check, "The parameter path must begin with a forward slash.");
    check_filters(check, request->n_parameter_filters, request->parameter_filters);
    check_range(check, "MaxResults", request->has_max_results, request->max_results, 1, 10);
}

void validate_describe_parameters(struct check *check, const void *message)
{
    const Parameters__DescribeParametersRequest *request = message;

    check_filters(check, request->n_filters, request->filters);
    check_filters(check, request->n_parameter_filters, request->parameter_filters);
    check_range(check, "MaxResults", request->has_max_results, request->max_results, 1, 50);
    if (request->shared)
        check_valid(check, "Shared is not supported by Cais.");
}

void validate_list_tags_of_parameter(struct check *check, const void *message)
{
    const Parameters__ListTagsForResourceRequest *request = message;

    check_resource(check, request->resource_type, request->resource_id);
}
