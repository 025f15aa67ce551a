/* ChangeSecret: applies AWS Secrets Manager's changes, and builds their responses. */
#include "server/api/secretsmanager/apply.h"

#include <string.h>

#include "proto/codec/message.h"
#include "proto/limits/names.h"
#include "server/api/secretsmanager/api.h"
#include "server/api/state/quota.h"
#include "server/model/task/secret.h"

#define DAY_MS (UINT64_C(24) * 60 * 60 * 1000)

enum { RECOVERY_DAYS = 30 }; /* The default recovery window. */

/* ---- responses */

/* Set a response whose first two members are the ARN and the name. */
static int set_named_response(struct apply *a, const State__Secret *secret,
                              ProtobufCMessage *response)
{
    const ProtobufCMessageDescriptor *type = response->descriptor;
    const State__Settings *settings;
    scope(text_free) char *arn = NULL;
    int r = apply_settings(a, &settings);

    if (r < 0)
        return err_up(r);
    arn = secret_arn(settings, secret->name, secret->suffix);
    message_member(response, char *, type->fields[0].offset) = arn;
    message_member(response, char *, type->fields[1].offset) = secret->name;
    apply_answer(a, response);
    return 0;
}

static int put_secret(struct apply *a, State__Secret *secret)
{
    secret->changed_ms = a->now_ms;
    return err_up(table_put(a->txn, &secret_table, secret));
}

/* ---- finding a secret */

static int find_secret(struct apply *a, const char *id, State__Secret **out)
{
    int r = apply_find(a, &secret_kind, id, out);

    if (r == 0 && (*out)->deleted_ms != 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_REQUEST, SECRET_DELETED);
    return out_up(r);
}

/* ---- tags */

static int change_tags(struct apply *a, const ProtobufCMessage *request)
{
    scope(secret_record_free) State__Secret *secret = NULL;
    int r = find_secret(a, field_text(request, "secret_id"), &secret);

    if (r == 0)
        r = tags_change(a, secret_kind.too_many_tags, secret, request);
    return r == 0 ? err_up(put_secret(a, secret)) : out_up(r);
}

/* ---- CreateSecret */

static int set_created_response(struct apply *a, const State__Secret *secret,
                                const char *version_id)
{
    Secrets__CreateSecretResponse response = SECRETS__CREATE_SECRET_RESPONSE__INIT;

    response.version_id = (char *)version_id;
    return err_up(set_named_response(a, secret, &response.base));
}

/* Return the value in a request. The version id is the request's token, or else `generated_id`,
 * which comes from the leader. The id is NULL if the request has no value. */
static struct secret_put put_of(const char *token, const char *generated_id, const char *string,
                                bool has_binary, ProtobufCBinaryData binary)
{
    const char *id = token && *token ? token : generated_id;
    bool has_string = string && *string;

    if (!has_string && (!has_binary || binary.len == 0))
        return (struct secret_put){0};
    return (struct secret_put){.id = id,
                               .string = has_string ? string : NULL,
                               .binary = has_string ? (ProtobufCBinaryData){0} : binary};
}

/* Handle an existing secret with this name. The request may be a retry after a lost response. */
static int check_duplicate(struct apply *a, const State__Secret *existing, const char *token,
                           const struct secret_put *put)
{
    bool same = !put->id;
    int r = 0;

    if (existing->deleted_ms != 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_REQUEST,
                            "You can't create this secret because a secret with this name is "
                            "already scheduled for deletion.");
    if (put->id)
        r = secret_has_value(a, existing, put, &same);
    if (r < 0)
        return err_up(r);
    if (!same || !token || !*token || strcmp(existing->token, token) != 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_EXISTS,
                            "The operation failed because the secret %.255s already exists.",
                            existing->name);
    return err_up(set_created_response(a, existing, put->id));
}

static State__Secret *new_secret(const struct apply *a, const Secrets__CreateSecretRequest *request,
                                 const char *suffix)
{
    State__Secret *secret = mem_new(State__Secret);

    state__secret__init(secret);
    text_set(&secret->name, request->name);
    text_set(&secret->suffix, suffix);
    text_set(&secret->description, request->description);
    text_set(&secret->kms_key, request->kms_key_id);
    text_set(&secret->token, request->client_request_token);
    secret->created_ms = a->now_ms;
    return secret;
}

static int create(struct apply *a, const Command__ChangeSecret *body)
{
    const Secrets__CreateSecretRequest *request = body->create_secret;
    struct secret_put put =
        put_of(request->client_request_token, body->version_id, request->secret_string,
               request->has_secret_binary, request->secret_binary);
    scope(secret_record_free) State__Secret *secret = NULL;
    State__SecretVersion *version;
    int r;

    if (!request->name || !*request->name || strlen(request->name) > LIMIT_NAME_CHARS ||
        strlen(body->suffix) != SECRET_SUFFIX_CHARS)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "Invalid name.");
    r = table_get(a->txn, &secret_table, key_text(request->name), &secret);
    if (r <= 0)
        return r < 0 ? err_up(r)
                     : out_up(check_duplicate(a, secret, request->client_request_token, &put));
    r = quota_check(a, &secret_table);
    if (r != 0)
        return out_up(r);
    secret = new_secret(a, request, body->suffix);
    r = tags_change(a, NULL, secret, request);
    if (r == 0 && put.id)
        r = secret_put_value(a, secret, &put, &version);
    if (r == 0)
        r = put_secret(a, secret);
    return r == 0 ? err_up(set_created_response(a, secret, put.id)) : out_up(r);
}

/* ---- versions */

static int put_value(struct apply *a, const Command__ChangeSecret *body)
{
    const Secrets__PutSecretValueRequest *request = body->put_secret_value;
    Secrets__PutSecretValueResponse response = SECRETS__PUT_SECRET_VALUE_RESPONSE__INIT;
    struct secret_put put =
        put_of(request->client_request_token, body->version_id, request->secret_string,
               request->has_secret_binary, request->secret_binary);
    scope(secret_record_free) State__Secret *secret = NULL;
    State__SecretVersion *version;
    int r = find_secret(a, request->secret_id, &secret);

    if (r == 0 && (!put.id || !*put.id))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "You must provide either SecretString or SecretBinary.");
    put.stages = request->version_stages;
    put.stage_count = request->n_version_stages;
    if (r == 0)
        r = secret_put_value(a, secret, &put, &version);
    if (r == 0)
        r = put_secret(a, secret);
    if (r != 0)
        return out_up(r);
    response.version_id = version->id;
    response.version_stages = version->stages;
    response.n_version_stages = version->n_stages;
    return err_up(set_named_response(a, secret, &response.base));
}

static int update(struct apply *a, const Command__ChangeSecret *body)
{
    const Secrets__UpdateSecretRequest *request = body->update_secret;
    Secrets__UpdateSecretResponse response = SECRETS__UPDATE_SECRET_RESPONSE__INIT;
    struct secret_put put =
        put_of(request->client_request_token, body->version_id, request->secret_string,
               request->has_secret_binary, request->secret_binary);
    scope(secret_record_free) State__Secret *secret = NULL;
    State__SecretVersion *version;
    int r = find_secret(a, request->secret_id, &secret);

    if (r == 0 && put.id)
        r = secret_put_value(a, secret, &put, &version);
    if (r != 0)
        return out_up(r);
    if (request->description)
        text_set(&secret->description, request->description);
    if (request->kms_key_id)
        text_set(&secret->kms_key, request->kms_key_id);
    response.version_id = (char *)put.id;
    r = put_secret(a, secret);
    return r < 0 ? err_up(r) : err_up(set_named_response(a, secret, &response.base));
}

static int move_stage(struct apply *a, const Secrets__UpdateSecretVersionStageRequest *request)
{
    Secrets__UpdateSecretVersionStageResponse response =
        SECRETS__UPDATE_SECRET_VERSION_STAGE_RESPONSE__INIT;
    scope(secret_record_free) State__Secret *secret = NULL;
    int r = find_secret(a, request->secret_id, &secret);

    if (r == 0)
        r = secret_move_stage(a, secret, request);
    if (r == 0)
        r = put_secret(a, secret);
    return r == 0 ? err_up(set_named_response(a, secret, &response.base)) : out_up(r);
}

/* ---- resource policies */

/* A NULL `policy` deletes it. */
static int set_policy(struct apply *a, const char *id, const char *policy)
{
    Secrets__PutResourcePolicyResponse put = SECRETS__PUT_RESOURCE_POLICY_RESPONSE__INIT;
    Secrets__DeleteResourcePolicyResponse deleted = SECRETS__DELETE_RESOURCE_POLICY_RESPONSE__INIT;
    scope(secret_record_free) State__Secret *secret = NULL;
    int r = find_secret(a, id, &secret);

    if (r != 0)
        return out_up(r);
    text_set(&secret->policy, policy);
    r = put_secret(a, secret);
    return err_up(r < 0 ? r : set_named_response(a, secret, policy ? &put.base : &deleted.base));
}

/* ---- deletion */

static int remove_secret(struct apply *a, const State__Secret *secret)
{
    int r = table_del_prefix(a->txn, &secret_value_table, key_under(secret->name));

    return r < 0 ? err_up(r) : err_up(table_del(a->txn, &secret_table, secret));
}

/* Force-deleting a secret that does not exist succeeds, because the request may be a retry. */
static int set_deleted_response(struct apply *a, const char *id)
{
    scope(secret_reference_fini) struct secret_reference reference = {0};
    Secrets__DeleteSecretResponse response = SECRETS__DELETE_SECRET_RESPONSE__INIT;
    State__Secret secret = STATE__SECRET__INIT;

    secret_reference_read(id, &reference);
    secret.name = reference.name;
    response.has_deletion_date = true;
    response.deletion_date = (int64_t)a->now_ms;
    return err_up(set_named_response(a, &secret, &response.base));
}

static uint64_t window_ms(const Secrets__DeleteSecretRequest *request)
{
    int64_t days = request->has_recovery_window_in_days ? request->recovery_window_in_days
                                                        : (int64_t)RECOVERY_DAYS;

    return days > 0 && days <= RECOVERY_DAYS ? (uint64_t)days * DAY_MS : RECOVERY_DAYS * DAY_MS;
}

static int delete_secret(struct apply *a, const Secrets__DeleteSecretRequest *request)
{
    Secrets__DeleteSecretResponse response = SECRETS__DELETE_SECRET_RESPONSE__INIT;
    bool is_forced = request->force_delete_without_recovery;
    scope(secret_record_free) State__Secret *secret = NULL;
    int r = is_forced && request->secret_id
                ? secret_kind.find(a->txn, request->secret_id, &secret)
                : apply_find(a, &secret_kind, request->secret_id, &secret);

    if (r > 0 && !a->result->problem)
        return err_up(set_deleted_response(a, request->secret_id));
    if (r != 0)
        return out_up(r);
    if (secret->deleted_ms != 0 && !is_forced)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_REQUEST, SECRET_DELETED);
    secret->deleted_ms = a->now_ms ? a->now_ms : 1; /* 0 would mean "not deleted". */
    secret->gone_ms = is_forced ? a->now_ms : a->now_ms + window_ms(request);
    response.has_deletion_date = true;
    response.deletion_date = (int64_t)secret->gone_ms;
    r = is_forced ? remove_secret(a, secret) : table_put(a->txn, &secret_table, secret);
    return r < 0 ? err_up(r) : err_up(set_named_response(a, secret, &response.base));
}

static int restore(struct apply *a, const Secrets__RestoreSecretRequest *request)
{
    Secrets__RestoreSecretResponse response = SECRETS__RESTORE_SECRET_RESPONSE__INIT;
    scope(secret_record_free) State__Secret *secret = NULL;
    int r = apply_find(a, &secret_kind, request->secret_id, &secret);

    if (r != 0)
        return out_up(r);
    secret->deleted_ms = secret->gone_ms = 0;
    r = table_put(a->txn, &secret_table, secret);
    return r < 0 ? err_up(r) : err_up(set_named_response(a, secret, &response.base));
}

int apply_change_secret(struct apply *a, const void *message)
{
    const Command__ChangeSecret *body = message;

    switch (body->request_case) {
    case COMMAND__CHANGE_SECRET__REQUEST_CREATE_SECRET:
        return out_up(create(a, body));
    case COMMAND__CHANGE_SECRET__REQUEST_PUT_SECRET_VALUE:
        return out_up(put_value(a, body));
    case COMMAND__CHANGE_SECRET__REQUEST_UPDATE_SECRET:
        return out_up(update(a, body));
    case COMMAND__CHANGE_SECRET__REQUEST_UPDATE_SECRET_VERSION_STAGE:
        return out_up(move_stage(a, body->update_secret_version_stage));
    case COMMAND__CHANGE_SECRET__REQUEST_DELETE_SECRET:
        return out_up(delete_secret(a, body->delete_secret));
    case COMMAND__CHANGE_SECRET__REQUEST_RESTORE_SECRET:
        return out_up(restore(a, body->restore_secret));
    case COMMAND__CHANGE_SECRET__REQUEST_TAG_RESOURCE:
        return out_up(change_tags(a, &body->tag_resource->base));
    case COMMAND__CHANGE_SECRET__REQUEST_UNTAG_RESOURCE:
        return out_up(change_tags(a, &body->untag_resource->base));
    case COMMAND__CHANGE_SECRET__REQUEST_PUT_RESOURCE_POLICY:
        return out_up(set_policy(a, body->put_resource_policy->secret_id,
                                 body->put_resource_policy->resource_policy));
    case COMMAND__CHANGE_SECRET__REQUEST_DELETE_RESOURCE_POLICY:
        return out_up(set_policy(a, body->delete_resource_policy->secret_id, NULL));
    default:
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVER, "The change has no known body.");
    }
}

/* ---- Expire */

int secrets_expire(struct apply *a, size_t limit)
{
    scope(scan_fini) struct scan scan = scan_all(a->txn, &secret_table);
    const State__Secret *secret;

    while (limit > 0 && scan_next(&scan, &secret)) {
        if (secret->deleted_ms == 0 || secret->gone_ms > a->now_ms)
            continue;
        scan.error = remove_secret(a, secret);
        limit--;
    }
    return err_up(scan.error);
}
