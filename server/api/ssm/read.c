/* Renders the read operations of Systems Manager Parameter Store. Apply builds the other
 * responses. */
#include <stdlib.h>
#include <string.h>

#include "proto/limits/secrets.h"
#include "proto/parameters.pb-c.h"
#include "server/api/kit/paging.h"
#include "server/api/ssm/api.h"
#include "server/api/ssm/names.h"
#include "server/api/ssm/public.h"
#include "server/api/ssm/tables.h"
#include "server/base/base64.h"
#include "server/base/number.h"

enum { DESCRIBE_PAGE_SIZE = 50, VALUES_PAGE_SIZE = 10 }; /* Default page sizes. */

/* ---- one parameter */

/* Return the current value as a version that borrows from `record`. */
static State__ParameterVersion newest_of(const State__Parameter *record)
{
    State__ParameterVersion newest = STATE__PARAMETER_VERSION__INIT;

    newest.type = record->type;
    newest.value = record->value;
    newest.description = record->description;
    newest.version = record->version;
    newest.changed_ms = record->changed_ms;
    return newest;
}

/* Return false if the version never existed or is no longer kept. */
static bool find_version(const State__Parameter *record, uint64_t number,
                         State__ParameterVersion *out)
{
    for (size_t i = 0; i < record->n_before; i++)
        if (record->before[i]->version == number) {
            *out = *record->before[i];
            return true;
        }
    *out = newest_of(record);
    return record->version == number;
}

/* Without decryption, a SecureString is returned as a placeholder that changes with its value, like
 * AWS's ciphertext. It identifies the version and reveals nothing about the value. */
static char *value_of(const char *name, const State__ParameterVersion *version,
                      bool with_decryption)
{
    scope(text_free) char *identity = NULL;
    scope(buffer_fini) struct buffer text = {0};

    if (with_decryption || strcmp(version->type, PARAMETER_SECURE) != 0)
        return mem_string(version->value);
    identity = mem_format("%s:%llu:%llu", name, (unsigned long long)version->version,
                          (unsigned long long)version->changed_ms);
    base64_append((struct bytes){identity, strlen(identity)}, &text);
    return mem_string(buffer_text(&text));
}

static Parameters__Parameter *parameter_new(const struct render *render, const char *name,
                                            const State__ParameterVersion *version,
                                            bool with_decryption)
{
    Parameters__Parameter *parameter = mem_new(Parameters__Parameter);

    parameters__parameter__init(parameter);
    parameter->name = mem_string(name);
    parameter->arn = parameter_arn(render->settings, name);
    parameter->type = mem_string(version->type);
    parameter->data_type = mem_string("text");
    parameter->value = value_of(name, version, with_decryption);
    SET(parameter, version, (int64_t)version->version);
    SET_TIME(parameter, last_modified_date, version->changed_ms);
    return parameter;
}

/* Return a record for a public parameter, or NULL. The caller frees the result. */
static State__Parameter *public_record(const char *name)
{
    char *value = parameter_name_is_valid(name) ? public_parameter_value(name) : NULL;
    State__Parameter *record;

    if (!value)
        return NULL;
    record = mem_new(State__Parameter);
    state__parameter__init(record);
    record->name = mem_string(name);
    record->type = mem_string(PARAMETER_STRING);
    record->value = value;
    record->version = 1;
    return record;
}

/* Look up a NAME or ARN with an optional :VERSION. *out stays NULL if there is no such parameter.
 * *out_old is set if the parameter exists but that version does not. */
static int find(struct render *render, const char *reference, bool with_decryption,
                Parameters__Parameter **out, bool *out_old)
{
    const char *path = parameter_path(reference);
    const char *colon = strchr(path ? path : reference, ':');
    scope(text_free) char *text = mem_format(
        "%.*s", (int)(colon ? (size_t)(colon - reference) : strlen(reference)), reference);
    scope(parameter_record_free) State__Parameter *record = NULL;
    State__ParameterVersion version;
    int r = parameter_find(render->txn, text, &record);

    if (r > 0)
        record = public_record(path ? text + (path - reference) : text);
    if (!record)
        return r < 0 ? err_up(r) : 0;
    *out_old = !find_version(record, colon ? number_prefix(colon + 1) : record->version, &version);
    if (*out_old)
        return 0;
    *out = parameter_new(render, record->name, &version, with_decryption);
    if (colon)
        (*out)->selector = mem_string(colon);
    return 0;
}

int render_get_parameter(struct render *render)
{
    const Parameters__GetParameterRequest *request = render->request;
    Parameters__GetParameterResponse *response = render->response;
    bool is_old = false;
    int r = find(render, request->name, request->with_decryption, &response->parameter, &is_old);

    if (r < 0)
        return err_up(r);
    if (is_old)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_PARAMETER_VERSION_NOT_FOUND,
                             "Systems Manager could not find version %.255s: only the newest %u "
                             "versions of a parameter are kept.",
                             request->name, LIMIT_PARAMETER_VERSIONS);
    if (!response->parameter)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_PARAMETER_NOT_FOUND,
                             "Parameter %.255s not found.", request->name);
    return 0;
}

static Parameters__ParameterHistory *
history_entry(const char *name, const State__ParameterVersion *version, bool with_decryption)
{
    Parameters__ParameterHistory *entry = mem_new(Parameters__ParameterHistory);

    parameters__parameter_history__init(entry);
    entry->name = mem_string(name);
    entry->type = mem_string(version->type);
    entry->description = *version->description ? mem_string(version->description) : NULL;
    entry->tier = mem_string("Standard");
    entry->data_type = mem_string("text");
    entry->value = value_of(name, version, with_decryption);
    SET(entry, version, (int64_t)version->version);
    SET_TIME(entry, last_modified_date, version->changed_ms);
    return entry;
}

/* Versions are listed oldest first. */
int render_get_parameter_history(struct render *render)
{
    const Parameters__GetParameterHistoryRequest *request = render->request;
    Parameters__GetParameterHistoryResponse *response = render->response;
    scope(parameter_record_free) State__Parameter *record = NULL;
    State__ParameterVersion newest;
    struct page page;
    int r = render_find(render, &parameter_kind, request->name, &record);

    if (r == 0)
        r = page_open(&page, render, &page_by_number, request->next_token,
                      PAGE_SIZE_OR(request, DESCRIBE_PAGE_SIZE));
    if (r != 0)
        return render_up(r);
    newest = newest_of(record);
    for (size_t i = 0; i <= record->n_before; i++) {
        const State__ParameterVersion *version = i < record->n_before ? record->before[i] : &newest;

        if (version->version > page_after_number(&page) &&
            page_accept(&page, key_number(version->version)))
            ADD(response, parameters,
                history_entry(record->name, version, request->with_decryption));
    }
    return page_end(&page, &response->next_token);
}

int render_get_parameters(struct render *render)
{
    const Parameters__GetParametersRequest *request = render->request;
    Parameters__GetParametersResponse *response = render->response;

    for (size_t i = 0; i < request->n_names; i++) {
        Parameters__Parameter *parameter = NULL;
        bool is_old;
        int r = find(render, request->names[i], request->with_decryption, &parameter, &is_old);

        if (r < 0)
            return err_up(r);
        if (parameter)
            ADD(response, parameters, parameter);
        else
            ADD(response, invalid_parameters, mem_string(request->names[i]));
    }
    return 0;
}

/* ---- filters */

static bool text_matches(const char *text, const char *value, const char *option)
{
    if (strcmp(option, "BeginsWith") == 0)
        return strncmp(text, value, strlen(value)) == 0;
    if (strcmp(option, "Contains") == 0)
        return strstr(text, value) != NULL;
    return strcmp(text, value) == 0;
}

static bool name_matches(const char *name, const char *value, const char *option)
{
    scope(text_free) char *other = parameter_other_name(name);

    return text_matches(name, value, option) ||
           (other && strcmp(option, "Contains") != 0 && text_matches(other, value, option));
}

static const char *tag_of(const State__Parameter *parameter, const char *key)
{
    for (size_t i = 0; i < parameter->n_tags; i++)
        if (strcmp(parameter->tags[i]->key, key) == 0)
            return parameter->tags[i]->value ? parameter->tags[i]->value : "";
    return NULL;
}

static bool matches(const State__Parameter *parameter,
                    const Parameters__ParameterStringFilter *filter, const char *value)
{
    const char *option = filter->option ? filter->option : "";
    const char *tag;

    if (strcmp(filter->key, "Path") == 0)
        return parameter_is_below(parameter->name, value, strcmp(option, "Recursive") == 0);
    if (strcmp(filter->key, "Name") == 0)
        return name_matches(parameter->name, value, option);
    if (strcmp(filter->key, "Type") == 0)
        return text_matches(parameter->type, value, option);
    tag = tag_of(parameter, filter->key + strlen("tag:"));
    return tag && text_matches(tag, value, option);
}

/* Return whether the parameter matches any of a filter's values. A tag filter may omit the
 * values. */
static bool passes(const State__Parameter *parameter,
                   const Parameters__ParameterStringFilter *filter)
{
    for (size_t i = 0; i < filter->n_values; i++)
        if (matches(parameter, filter, filter->values[i]))
            return true;
    return filter->n_values == 0 && strncmp(filter->key, "tag:", 4) == 0 &&
           tag_of(parameter, filter->key + strlen("tag:"));
}

static bool passes_all(const State__Parameter *parameter,
                       Parameters__ParameterStringFilter *const *filters, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (!passes(parameter, filters[i]))
            return false;
    return true;
}

/* ---- GetParametersByPath */

static bool matches_path_request(const void *message, const void *record)
{
    const Parameters__GetParametersByPathRequest *request = message;
    const State__Parameter *parameter = record;

    return parameter_is_below(parameter->name, request->path, request->recursive) &&
           passes_all(parameter, request->parameter_filters, request->n_parameter_filters);
}

int render_get_parameters_by_path(struct render *render)
{
    const Parameters__GetParametersByPathRequest *request = render->request;
    Parameters__GetParametersByPathResponse *response = render->response;
    scope(page_fini) struct page page =
        page_begin(render, scan_parameters_below(render->txn, request->path), request->next_token,
                   PAGE_SIZE_OR(request, VALUES_PAGE_SIZE));
    const State__Parameter *record;

    page.filter = matches_path_request;
    while (page_next(&page, &record)) {
        State__ParameterVersion newest = newest_of(record);

        ADD(response, parameters,
            parameter_new(render, record->name, &newest, request->with_decryption));
    }
    return page_end(&page, &response->next_token);
}

/* ---- DescribeParameters */

static bool matches_describe_request(const void *message, const void *parameter)
{
    const Parameters__DescribeParametersRequest *request = message;

    return passes_all(parameter, request->filters, request->n_filters) &&
           passes_all(parameter, request->parameter_filters, request->n_parameter_filters);
}

static Parameters__ParameterMetadata *description_new(const struct render *render,
                                                      const State__Parameter *parameter)
{
    Parameters__ParameterMetadata *described = mem_new(Parameters__ParameterMetadata);

    parameters__parameter_metadata__init(described);
    described->name = mem_string(parameter->name);
    described->arn = parameter_arn(render->settings, parameter->name);
    described->type = mem_string(parameter->type);
    described->tier = mem_string("Standard");
    described->data_type = mem_string("text");
    if (*parameter->description)
        described->description = mem_string(parameter->description);
    if (*parameter->kms_key)
        described->key_id = mem_string(parameter->kms_key);
    SET(described, version, (int64_t)parameter->version);
    SET_TIME(described, last_modified_date, parameter->changed_ms);
    return described;
}

int render_describe_parameters(struct render *render)
{
    const Parameters__DescribeParametersRequest *request = render->request;
    Parameters__DescribeParametersResponse *response = render->response;
    scope(page_fini) struct page page =
        page_begin(render, scan_all(render->txn, &parameter_table), request->next_token,
                   PAGE_SIZE_OR(request, DESCRIBE_PAGE_SIZE));
    const State__Parameter *record;

    page.filter = matches_describe_request;
    while (page_next(&page, &record))
        ADD(response, parameters, description_new(render, record));
    return page_end(&page, &response->next_token);
}

/* ---- ResumeSession */

/* A session of ECS ExecuteCommand ends with its connection. A response without a token reports that
 * to session-manager-plugin, which would hang after an error. */
int render_resume_session(struct render *render)
{
    const Parameters__ResumeSessionRequest *request = render->request;
    Parameters__ResumeSessionResponse *response = render->response;

    response->session_id = mem_string(request->session_id);
    return 0;
}
