#include "server/api/operation.h"

#include <stdio.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "proto/codec/unsupported.h"
#include "proto/wire/rest.h"
#include "server/api/kit/rules.h"
#include "server/api/kit/table.h"
#include "server/base/fnv.h"
#include "server/base/must.h"

enum { TARGET_CHARS = 100 };

/* Return what follows `prefix`, or NULL if `text` does not start with it. */
static const char *skip_prefix(const char *text, const char *prefix)
{
    size_t length = strlen(prefix);

    return strncmp(text, prefix, length) == 0 ? text + length : NULL;
}

static const struct operation *find(const struct api_definition *api, const char *name)
{
    size_t prefix_len = strlen(api->prefix);

    for (size_t i = 0; i < api->operation_count; i++)
        if (strcmp(api->operations[i].name + prefix_len, name) == 0)
            return &api->operations[i];
    return NULL;
}

const struct operation *operation_named(const char *name)
{
    const struct operation *found = NULL;

    for (size_t i = 0; i < api_count; i++) {
        const char *unqualified = skip_prefix(name, apis[i]->prefix);

        if (unqualified && !found)
            found = find(apis[i], unqualified);
    }
    return found;
}

/* CloudTrail's clients put the model's namespace before the service:
 * "com.amazonaws.cloudtrail.v20131101.CloudTrail_20131101.LookupEvents". */
static const char *without_namespace(const char *target)
{
    const char *service = target;

    if (!skip_prefix(target, "com.amazonaws."))
        return target;
    for (const char *at = target; (at = strchr(at, '.')); at++)
        if (strchr(at + 1, '.'))
            service = at + 1;
    return service;
}

const struct api_definition *api_of_target(const char *target)
{
    target = without_namespace(target);
    for (size_t i = 0; i < api_count; i++)
        if (apis[i]->target && skip_prefix(target, apis[i]->target))
            return apis[i];
    return NULL;
}

/* ---- lookup by target */

const struct operation *operation_search_target(const char *target)
{
    const struct operation *found = NULL;

    for (size_t i = 0; i < api_count && !found; i++) {
        const char *action = apis[i]->target ? skip_prefix(target, apis[i]->target) : NULL;

        found = action ? find(apis[i], action) : NULL;
    }
    return found;
}

static bool has_target(const struct operation *operation, const char *target)
{
    const char *name = skip_prefix(target, operation->api->target);

    return name && strcmp(name, operation_action(operation)) == 0;
}

void operation_targets_init(struct operation_targets *targets)
{
    const struct operation *operation;

    must(operation_count() <= OPERATION_SLOTS * 2 / 3);
    *targets = (struct operation_targets){0};
    for (size_t i = 0; (operation = operation_at(i)); i++) {
        uint32_t at;

        if (!operation->api->target)
            continue;
        at = fnv32_text(fnv32_text(0, operation->api->target), operation_action(operation));
        while (targets->slots[at % OPERATION_SLOTS])
            at++;
        targets->slots[at % OPERATION_SLOTS] = operation;
    }
}

const struct operation *operation_of_target(const struct operation_targets *targets,
                                            const char *target, bool operators)
{
    const struct operation *found;
    uint32_t at;

    target = without_namespace(target);
    at = fnv32_text(0, target);
    while ((found = targets->slots[at % OPERATION_SLOTS]) && !has_target(found, target))
        at++;
    return found && (operators || !found->api->operators) ? found : NULL;
}

/* Return the start of a path's last four segments, or NULL. */
static const char *last_segments(const char *path, size_t len)
{
    size_t slashes = 0;

    while (len > 0 && slashes < 4)
        slashes += path[--len] == '/';
    return slashes == 4 ? path + len : NULL;
}

const struct operation *operation_of_path(const struct operation_targets *targets, const char *path,
                                          bool operators)
{
    const char *at = last_segments(path, strcspn(path, "?"));
    char service[TARGET_CHARS + 1], name[TARGET_CHARS + 1], target[2 * TARGET_CHARS + 2];
    const char *unqualified;
    int end = 0;

    if (!at ||
        sscanf(at, "/service/%100[A-Za-z0-9_.]/operation/%100[A-Za-z0-9]%n", service, name, &end) !=
            2 ||
        (at[end] && at[end] != '?'))
        return NULL;
    unqualified = strrchr(service, '.'); /* Drops the model's namespace, if any. */
    snprintf(target, sizeof target, "%s.%s", unqualified ? unqualified + 1 : service, name);
    return operation_of_target(targets, target, operators);
}

/* Return whether the path contains an ARN of this service. */
static bool has_arn_of(const char *uri, const char *service)
{
    scope(text_free) char *plain = mem_format("aws:%s:", service);
    scope(text_free) char *encoded = mem_format("aws%%3A%s%%3A", service);

    return strstr(uri, plain) || strcasestr(uri, encoded);
}

/* Several APIs use the same path for tags, and only the ARN distinguishes them. */
const struct operation *operation_of_rest(enum api_protocol protocol, const char *method,
                                          const char *uri)
{
    const struct operation *first = NULL;

    for (size_t i = 0; i < api_count; i++) {
        for (size_t j = 0; apis[i]->protocol == protocol && j < apis[i]->operation_count; j++) {
            if (!rest_matches(apis[i]->operations[j].rest, method, uri))
                continue;
            if (has_arn_of(uri, apis[i]->service))
                return &apis[i]->operations[j];
            first = first ? first : &apis[i]->operations[j];
        }
    }
    return first;
}

const struct operation *operation_of_form(const char *action, const char *version)
{
    for (size_t i = 0; i < api_count; i++)
        if (apis[i]->version && strcmp(apis[i]->version, version) == 0)
            return find(apis[i], action);
    return NULL;
}

const char *operation_error(const struct operation *operation, Command__ErrorCode code)
{
    const struct api_definition *api = operation ? operation->api : NULL;

    for (size_t i = 0; api && i < api->error_count; i++) {
        const struct error_row *row = &api->errors[i];

        if (row->code == code &&
            (!row->operation || strcmp(row->operation, operation_action(operation)) == 0))
            return row->name;
    }
    return problem_name(code);
}

/* Return whether the error is an authentication or authorisation failure. */
static bool is_forbidden(Command__ErrorCode code)
{
    return code == COMMAND__ERROR_CODE__ERROR_ACCESS_DENIED ||
           code == COMMAND__ERROR_CODE__ERROR_MISSING_AUTHENTICATION_TOKEN ||
           code == COMMAND__ERROR_CODE__ERROR_UNRECOGNIZED_CLIENT ||
           code == COMMAND__ERROR_CODE__ERROR_INVALID_SIGNATURE ||
           code == COMMAND__ERROR_CODE__ERROR_EXPIRED_TOKEN;
}

unsigned operation_error_status(const struct operation *operation, Command__ErrorCode code,
                                const char *name)
{
    const struct api_definition *api = operation ? operation->api : NULL;

    for (size_t i = 0; api && i < api->status_count; i++)
        if (strcmp(api->statuses[i].name, name) == 0)
            return api->statuses[i].status;
    if (api && (api->version || api->protocol == API_REST) && is_forbidden(code))
        return 403; /* Only the APIs that have always used JSON return 400 for these. */
    return (unsigned)problem_status(code);
}

const char *operation_query_error(const struct operation *operation, const char *name)
{
    const struct api_definition *api = operation ? operation->api : NULL;

    for (size_t i = 0; api && i < api->query_error_count; i++)
        if (strcmp(api->query_errors[i].name, name) == 0)
            return api->query_errors[i].code;
    return name;
}

const struct operation *operation_at(size_t index)
{
    for (size_t i = 0; i < api_count; i++) {
        if (index < apis[i]->operation_count)
            return &apis[i]->operations[index];
        index -= apis[i]->operation_count;
    }
    return NULL;
}

size_t operation_index(const struct operation *operation)
{
    size_t offset = 0;

    for (size_t i = 0; apis[i] != operation->api; i++)
        offset += apis[i]->operation_count;
    return offset + (size_t)(operation - operation->api->operations);
}

size_t operation_count(void)
{
    size_t count = 0;

    for (size_t i = 0; i < api_count; i++)
        count += apis[i]->operation_count;
    return count;
}

access_collector *operation_access(const struct operation *operation)
{
    if (operation->access)
        return operation->access;
    return operation->api->access ? operation->api->access : access_any;
}

const struct command_row *command_row_of(Command__Command__BodyCase body)
{
    for (size_t i = 0; i < api_count; i++)
        for (size_t j = 0; j < apis[i]->command_count; j++)
            if (apis[i]->commands[j].body == body)
                return &apis[i]->commands[j];
    return NULL;
}

const struct record_table *record_table_of(enum table table)
{
    for (size_t i = 0; i < api_count; i++)
        for (size_t j = 0; apis[i]->tables && apis[i]->tables[j]; j++)
            if (apis[i]->tables[j]->id == table)
                return apis[i]->tables[j];
    return NULL;
}

const ProtobufCMessageDescriptor *record_type(enum table table)
{
    const struct record_table *records = record_table_of(table);

    return records ? records->type : NULL;
}

static const struct operation *find_request(const struct api_definition *api,
                                            const ProtobufCMessageDescriptor *type)
{
    for (size_t i = 0; i < api->operation_count; i++)
        if (api->operations[i].request == type)
            return &api->operations[i];
    return NULL;
}

/* Each write calls this several times, and there are hundreds of operations. So search the API with
 * the request's package first, which nearly always has it. */
const struct operation *operation_of_request(const ProtobufCMessageDescriptor *type)
{
    const struct operation *found = NULL;

    for (size_t i = 0; i < api_count && !found; i++)
        if (apis[i]->operation_count > 0 &&
            strcmp(apis[i]->operations[0].request->package_name, type->package_name) == 0)
            found = find_request(apis[i], type);
    for (size_t i = 0; i < api_count && !found; i++)
        found = find_request(apis[i], type);
    return found;
}

int validate_request(const ProtobufCMessage *request, Command__Problem **out_problem)
{
    const struct operation *operation = operation_of_request(request->descriptor);
    struct check check = {.request = request};

    if (operation && operation->api->rules)
        check_rules(&check, operation, operation->api->rules, request);
    if (operation && operation->rules)
        check_rules(&check, operation, operation->rules, request);
    if (operation && operation->validate)
        operation->validate(&check, request);
    if (!operation)
        check_refuse(&check, COMMAND__ERROR_CODE__ERROR_UNKNOWN_OPERATION,
                     "The requested operation is not recognized by the service.");
    if (!check.problem)
        return 0;
    if (check.problem->code == COMMAND__ERROR_CODE__ERROR_UNSUPPORTED_FEATURE)
        check.problem->code = unsupported_code(request->descriptor);
    *out_problem = check.problem;
    return check.no_id ? VALIDATE_NO_ID : VALIDATE_REFUSED;
}
