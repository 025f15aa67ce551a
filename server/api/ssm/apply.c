/* ChangeParameter: applies Parameter Store's mutating operations and builds their responses. */
#include <string.h>

#include "proto/limits/secrets.h"
#include "server/api/kit/tables_write.h"
#include "server/api/kit/tags.h"
#include "server/api/ssm/api.h"
#include "server/api/ssm/names.h"
#include "server/api/ssm/tables.h"
#include "server/api/state/quota.h"

static int invalid(struct apply *a, const char *text)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_VALIDATION, "%s", text);
}

/* ---- PutParameter */

static int create_parameter(struct apply *a, const Parameters__PutParameterRequest *request,
                            State__Parameter **out)
{
    State__Parameter *parameter;

    if (!request->type || !*request->type)
        return invalid(a, "A parameter type is required when you create a parameter.");
    parameter = mem_new(State__Parameter);
    state__parameter__init(parameter);
    text_set(&parameter->name, request->name);
    *out = parameter;
    return out_up(quota_check(a, &parameter_table));
}

/* An existing parameter is replaced only if the request sets Overwrite. */
static int check_overwrite_allowed(struct apply *a, const Parameters__PutParameterRequest *request)
{
    if (!request->overwrite)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_PARAMETER_ALREADY_EXISTS,
                            "The parameter already exists. To overwrite this value, set the "
                            "overwrite option in the request to true.");
    return 0;
}

static size_t history_bytes(const State__Parameter *parameter)
{
    size_t len = 0;

    for (size_t i = 0; i < parameter->n_before; i++)
        len += strlen(parameter->before[i]->value);
    return len;
}

static void drop_oldest_version(State__Parameter *parameter)
{
    state__parameter_version__free_unpacked(parameter->before[0], NULL);
    parameter->n_before--;
    memmove(parameter->before, parameter->before + 1,
            parameter->n_before * sizeof *parameter->before);
}

/* Move the current value to the history, and drop the oldest versions beyond the count and size
 * limits. */
static void push_history(State__Parameter *parameter)
{
    State__ParameterVersion *version = mem_new(State__ParameterVersion);

    state__parameter_version__init(version);
    text_set(&version->type, parameter->type);
    text_set(&version->value, parameter->value);
    text_set(&version->description, parameter->description);
    version->version = parameter->version;
    version->changed_ms = parameter->changed_ms;
    parameter->before =
        mem_resize(parameter->before, parameter->n_before + 1, sizeof *parameter->before);
    parameter->before[parameter->n_before++] = version;
    while (parameter->n_before >= LIMIT_PARAMETER_VERSIONS ||
           history_bytes(parameter) > LIMIT_PARAMETER_HISTORY_BYTES)
        drop_oldest_version(parameter);
}

static int put(struct apply *a, const Parameters__PutParameterRequest *request)
{
    Parameters__PutParameterResponse response = PARAMETERS__PUT_PARAMETER_RESPONSE__INIT;
    scope(parameter_record_free) State__Parameter *parameter = NULL;
    int r;

    if (!request->name || !parameter_name_is_valid(request->name) || !request->value)
        return invalid(a, "A parameter must have a name and a value.");
    r = parameter_find(a->txn, request->name, &parameter);
    if (r >= 0)
        r = r > 0 ? create_parameter(a, request, &parameter) : check_overwrite_allowed(a, request);
    if (r == 0)
        r = tags_change(a, NULL, parameter, request);
    if (r != 0)
        return out_up(r);
    if (parameter->version > 0 && !apply_is_before(a, LEVEL_PARAMETER_HISTORY))
        push_history(parameter);
    text_set(&parameter->value, request->value);
    if (request->type && *request->type)
        text_set(&parameter->type, request->type);
    if (request->description)
        text_set(&parameter->description, request->description);
    text_set(&parameter->kms_key,
             strcmp(parameter->type, PARAMETER_SECURE) == 0 ? request->key_id : "");
    parameter->version++;
    parameter->changed_ms = a->now_ms;
    response.has_version = true;
    response.version = (int64_t)parameter->version;
    response.tier = "Standard";
    apply_answer(a, &response.base);
    return err_up(table_put(a->txn, &parameter_table, parameter));
}

/* ---- DeleteParameter, DeleteParameters */

static int delete_one(struct apply *a, const Parameters__DeleteParameterRequest *request)
{
    scope(parameter_record_free) State__Parameter *parameter = NULL;
    int r = apply_find(a, &parameter_kind, request->name, &parameter);

    if (r != 0)
        return out_up(r);
    return err_up(table_del(a->txn, &parameter_table, parameter));
}

static int delete_several(struct apply *a, const Parameters__DeleteParametersRequest *request)
{
    Parameters__DeleteParametersResponse response = PARAMETERS__DELETE_PARAMETERS_RESPONSE__INIT;
    char *deleted[LIMIT_PARAMETER_NAMES], *unknown[LIMIT_PARAMETER_NAMES];

    if (request->n_names > LIMIT_PARAMETER_NAMES)
        return invalid(a, "Too many names.");
    response.deleted_parameters = deleted;
    response.invalid_parameters = unknown;
    for (size_t i = 0; i < request->n_names; i++) {
        scope(parameter_record_free) State__Parameter *parameter = NULL;
        int r = parameter_find(a->txn, request->names[i], &parameter);

        if (r == 0)
            r = table_del(a->txn, &parameter_table, parameter);
        if (r < 0)
            return err_up(r);
        if (r > 0)
            unknown[response.n_invalid_parameters++] = request->names[i];
        else
            deleted[response.n_deleted_parameters++] = request->names[i];
    }
    apply_answer(a, &response.base);
    return 0;
}

int apply_change_parameter(struct apply *a, const void *message)
{
    const Command__ChangeParameter *body = message;

    switch (body->request_case) {
    case COMMAND__CHANGE_PARAMETER__REQUEST_PUT_PARAMETER:
        return out_up(put(a, body->put_parameter));
    case COMMAND__CHANGE_PARAMETER__REQUEST_DELETE_PARAMETER:
        return out_up(delete_one(a, body->delete_parameter));
    case COMMAND__CHANGE_PARAMETER__REQUEST_DELETE_PARAMETERS:
        return out_up(delete_several(a, body->delete_parameters));
    case COMMAND__CHANGE_PARAMETER__REQUEST_ADD_TAGS_TO_RESOURCE:
        return out_up(apply_tags(a, &parameter_kind, &body->add_tags_to_resource->base));
    case COMMAND__CHANGE_PARAMETER__REQUEST_REMOVE_TAGS_FROM_RESOURCE:
        return out_up(apply_tags(a, &parameter_kind, &body->remove_tags_from_resource->base));
    default:
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVER,
                            "The change has an unknown request type.");
    }
}
