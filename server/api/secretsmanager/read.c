/* Renders AWS Secrets Manager's read operations. Apply builds the other responses. */
#include <string.h>
#include <strings.h>

#include "proto/codec/message.h"
#include "proto/limits/api.h"
#include "proto/limits/secrets.h"
#include "proto/secrets.pb-c.h"
#include "server/api/kit/paging.h"
#include "server/api/secretsmanager/api.h"
#include "server/api/secretsmanager/tables.h"
#include "server/model/task/secret.h"

/* ---- one secret */

static int find_secret(struct render *render, const char *id, State__Secret **out)
{
    int r = render_find(render, &secret_kind, id, out);

    if (r == 0 && (*out)->deleted_ms != 0)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_REQUEST, SECRET_DELETED);
    return render_up(r);
}

/* ---- GetSecretValue */

static int refuse_version(struct render *render, const Secrets__GetSecretValueRequest *request)
{
    if (request->version_id && *request->version_id)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                             "Secrets Manager can't find the specified secret value for VersionId: "
                             "%.64s",
                             request->version_id);
    return render_refuse(
        render, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
        "Secrets Manager can't find the specified secret value for staging label: %.256s",
        request->version_stage && *request->version_stage ? request->version_stage
                                                          : SECRET_CURRENT);
}

/* Moves fields out of `version` and `value`. */
static void fill_value(Secrets__GetSecretValueResponse *response, State__SecretVersion *version,
                       State__SecretValue *value)
{
    response->version_id = mem_string(version->id);
    MOVE_LIST(response, version_stages, version, stages);
    SET(response, created_date, (int64_t)version->created_ms);
    if (*value->secret_string) {
        response->secret_string = value->secret_string;
        value->secret_string = (char *)protobuf_c_empty_string;
    } else {
        SET(response, secret_binary, value->secret_binary);
        value->secret_binary = (ProtobufCBinaryData){0};
    }
}

static Secrets__APIErrorType *secret_error(const char *id, const Command__Problem *problem)
{
    Secrets__APIErrorType *error = mem_new(Secrets__APIErrorType);

    secrets__apierror_type__init(error);
    error->secret_id = mem_string(id);
    error->error_code = mem_string(problem_name(problem->code));
    error->message = mem_string(problem->text);
    return error;
}

int render_get_secret_value(struct render *render)
{
    const Secrets__GetSecretValueRequest *request = render->request;
    Secrets__GetSecretValueResponse *response = render->response;
    scope(secret_record_free) State__Secret *secret = NULL;
    scope(secret_value_record_free) State__SecretValue *value = NULL;
    State__SecretVersion *version;
    int r = find_secret(render, request->secret_id, &secret);

    if (r != 0)
        return render_up(r);
    version = secret_version(secret, request->version_id ? request->version_id : "",
                             request->version_stage ? request->version_stage : "");
    if (!version)
        return refuse_version(render, request);
    r = table_get(render->txn, &secret_value_table, key_text_number(secret->name, version->number),
                  &value);
    if (r != 0)
        return r > 0 ? refuse_version(render, request) : err_up(r);
    response->arn = secret_arn(render->settings, secret->name, secret->suffix);
    response->name = mem_string(secret->name);
    fill_value(response, version, value);
    return 0;
}

/* ---- DescribeSecret */

static Secrets__Stages **stages_of(State__Secret *secret, size_t *out_count)
{
    Secrets__Stages **all = mem_new_array(Secrets__Stages *, secret->n_versions);

    *out_count = 0;
    for (size_t i = 0; i < secret->n_versions; i++) {
        Secrets__Stages *stages;

        if (secret->versions[i]->n_stages == 0)
            continue;
        stages = mem_new(Secrets__Stages);
        secrets__stages__init(stages);
        stages->version_id = mem_string(secret->versions[i]->id);
        MOVE_LIST(stages, stages, secret->versions[i], stages);
        all[(*out_count)++] = stages;
    }
    return all;
}

/* Fill in the members that DescribeSecret and ListSecrets share. Moves fields out of the record. */
#define DESCRIBE(render, out, secret)                                                              \
    do {                                                                                           \
        (out)->arn = secret_arn((render)->settings, (secret)->name, (secret)->suffix);             \
        (out)->name = mem_string((secret)->name);                                                  \
        if (*(secret)->description)                                                                \
            (out)->description = mem_string((secret)->description);                                \
        if (*(secret)->kms_key)                                                                    \
            (out)->kms_key_id = mem_string((secret)->kms_key);                                     \
        SET_TIME((out), created_date, (secret)->created_ms);                                       \
        SET_TIME((out), last_changed_date, (secret)->changed_ms);                                  \
        SET_TIME((out), deleted_date, (secret)->deleted_ms);                                       \
        MOVE_LIST((out), tags, (secret), tags);                                                    \
    } while (0)

int render_describe_secret(struct render *render)
{
    const Secrets__DescribeSecretRequest *request = render->request;
    Secrets__DescribeSecretResponse *response = render->response;
    scope(secret_record_free) State__Secret *secret = NULL;
    int r = render_find(render, &secret_kind, request->secret_id, &secret);

    if (r != 0)
        return render_up(r);
    DESCRIBE(render, response, secret);
    response->version_ids_to_stages = stages_of(secret, &response->n_version_ids_to_stages);
    return 0;
}

/* ---- ListSecrets */

static bool has_prefix(const char *text, const char *prefix, bool ignore_case)
{
    return (ignore_case ? strncasecmp(text, prefix, strlen(prefix))
                        : strncmp(text, prefix, strlen(prefix))) == 0;
}

static bool tag_has_prefix(const State__Secret *secret, bool key, const char *prefix)
{
    for (size_t i = 0; i < secret->n_tags; i++) {
        const char *text = key ? secret->tags[i]->key : secret->tags[i]->value;

        if (text && has_prefix(text, prefix, false))
            return true;
    }
    return false;
}

static bool matches(const State__Secret *secret, const char *key, const char *prefix)
{
    if (strcmp(key, "name") == 0)
        return has_prefix(secret->name, prefix, false);
    if (strcmp(key, "description") == 0)
        return has_prefix(secret->description, prefix, true);
    return tag_has_prefix(secret, strcmp(key, "tag-key") == 0, prefix);
}

/* Return whether any of a filter's values, each of which may be negated, matches. */
static bool passes(const State__Secret *secret, const Secrets__Filter *filter)
{
    for (size_t i = 0; i < filter->n_values; i++) {
        bool negated = filter->values[i][0] == '!';

        if (matches(secret, filter->key, filter->values[i] + negated) != negated)
            return true;
    }
    return false;
}

static bool passes_all(const State__Secret *secret, size_t count, Secrets__Filter *const *filters)
{
    for (size_t i = 0; i < count; i++)
        if (!passes(secret, filters[i]))
            return false;
    return true;
}

static bool is_listed(const void *message, const void *record)
{
    const Secrets__ListSecretsRequest *request = message;
    const State__Secret *secret = record;

    return (secret->deleted_ms == 0 || request->include_planned_deletion) &&
           passes_all(secret, request->n_filters, request->filters);
}

int render_list_secrets(struct render *render)
{
    const Secrets__ListSecretsRequest *request = render->request;
    Secrets__ListSecretsResponse *response = render->response;
    scope(page_fini) struct page page =
        page_begin(render, scan_all(render->txn, &secret_table), request->next_token,
                   PAGE_SIZE_OR(request, LIMIT_PAGE));
    State__Secret *secret;

    page.filter = is_listed;
    while (page_next(&page, &secret)) {
        Secrets__SecretListEntry *entry = mem_new(Secrets__SecretListEntry);

        secrets__secret_list_entry__init(entry);
        DESCRIBE(render, entry, secret);
        entry->secret_versions_to_stages = stages_of(secret, &entry->n_secret_versions_to_stages);
        ADD(response, secret_list, entry);
    }
    return page_end(&page, &response->next_token);
}

/* ---- BatchGetSecretValue */

/* Add a secret's value to the response, or an error if the secret is missing or deleted. */
static int add_value(struct render *render, const char *id)
{
    Secrets__BatchGetSecretValueResponse *response = render->response;
    Secrets__GetSecretValueRequest one = SECRETS__GET_SECRET_VALUE_REQUEST__INIT;
    Secrets__GetSecretValueResponse *value = mem_new(Secrets__GetSecretValueResponse);
    struct render inner = {
        .txn = render->txn, .settings = render->settings, .request = &one, .response = value};
    int r;

    secrets__get_secret_value_response__init(value);
    one.secret_id = (char *)id;
    r = render_get_secret_value(&inner);
    if (r == 0) {
        ADD(response, secret_values, value);
        return 0;
    }
    message_free(&value->base);
    if (r < 0)
        return err_up(r);
    if (inner.problem)
        ADD(response, errors, secret_error(id, inner.problem));
    problem_free(inner.problem);
    return 0;
}

static bool is_in_batch(const void *message, const void *record)
{
    const Secrets__BatchGetSecretValueRequest *request = message;
    const State__Secret *secret = record;

    return secret->deleted_ms == 0 && !secret_is_internal(secret->name) &&
           passes_all(secret, request->n_filters, request->filters);
}

int render_batch_get_secret_value(struct render *render)
{
    const Secrets__BatchGetSecretValueRequest *request = render->request;
    Secrets__BatchGetSecretValueResponse *response = render->response;
    scope(page_fini) struct page page = {0};
    const State__Secret *secret;
    int r = 0;

    for (size_t i = 0; i < request->n_secret_id_list && r == 0; i++)
        r = add_value(render, request->secret_id_list[i]);
    if (r != 0 || request->n_filters == 0)
        return render_up(r);
    page = page_begin(render, scan_all(render->txn, &secret_table), request->next_token,
                      PAGE_SIZE_OR(request, LIMIT_BATCH_SECRETS));
    page.filter = is_in_batch;
    while (page_next(&page, &secret))
        page.scan.error = add_value(render, secret->name);
    return page_end(&page, &response->next_token);
}

/* ---- ListSecretVersionIds */

static Secrets__SecretVersionsListEntry *version_entry(State__SecretVersion *version)
{
    Secrets__SecretVersionsListEntry *entry = mem_new(Secrets__SecretVersionsListEntry);

    secrets__secret_versions_list_entry__init(entry);
    entry->version_id = mem_string(version->id);
    SET_TIME(entry, created_date, version->created_ms);
    MOVE_LIST(entry, version_stages, version, stages);
    return entry;
}

int render_list_secret_version_ids(struct render *render)
{
    const Secrets__ListSecretVersionIdsRequest *request = render->request;
    Secrets__ListSecretVersionIdsResponse *response = render->response;
    scope(secret_record_free) State__Secret *secret = NULL;
    struct page page;
    int r = render_find(render, &secret_kind, request->secret_id, &secret);

    if (r == 0)
        r = page_open(&page, render, &page_by_number, request->next_token,
                      PAGE_SIZE_OR(request, LIMIT_PAGE));
    if (r != 0)
        return render_up(r);
    response->arn = secret_arn(render->settings, secret->name, secret->suffix);
    response->name = mem_string(secret->name);
    for (size_t i = 0; i < secret->n_versions; i++) {
        State__SecretVersion *version = secret->versions[i];

        if (version->number > page_after_number(&page) &&
            (version->n_stages > 0 || request->include_deprecated) &&
            page_accept(&page, key_number(version->number)))
            ADD(response, versions, version_entry(version));
    }
    return page_end(&page, &response->next_token);
}

/* ---- resource policies */

int render_get_resource_policy(struct render *render)
{
    const Secrets__GetResourcePolicyRequest *request = render->request;
    Secrets__GetResourcePolicyResponse *response = render->response;
    scope(secret_record_free) State__Secret *secret = NULL;
    int r = find_secret(render, request->secret_id, &secret);

    if (r != 0)
        return render_up(r);
    response->arn = secret_arn(render->settings, secret->name, secret->suffix);
    response->name = mem_string(secret->name);
    response->resource_policy = *secret->policy ? mem_string(secret->policy) : NULL;
    return 0;
}
