/* AWS Secrets Manager's requests (secrets.proto). */
#include <string.h>

#include "proto/codec/json_name.h"
#include "proto/codec/message.h"
#include "proto/limits/api.h"
#include "proto/limits/ecs.h"
#include "proto/limits/names.h"
#include "proto/limits/secrets.h"
#include "proto/secrets.pb-c.h"
#include "server/api/secretsmanager/api.h"
#include "server/api/validate_check.h"

/* ---- members that several requests have */

static void check_secret_id(struct check *check, const char *id)
{
    if (!id || !*id)
        check_parameter(check, "SecretId can not be blank.");
    check_length(check, "SecretId", id, LIMIT_SECRET_ID_CHARS);
}

/* Refuse members that Cais does not honour: Secrets Manager has no error code of its own for that.
 */
static void check_not_asked(struct check *check, const ProtobufCMessage *request,
                            const char *const *fields)
{
    for (; *fields && !check->problem; fields++) {
        scope(buffer_fini) struct buffer name = {0};

        json_name_append(request->descriptor, *fields, &name);
        if (message_asks(request, *fields))
            check_parameter(check, "%s is not supported by Cais.", buffer_text(&name));
    }
}

static void check_token(struct check *check, const char *token)
{
    size_t len = token ? strlen(token) : LIMIT_SECRET_TOKEN_CHARS;

    if (len < LIMIT_SECRET_TOKEN_CHARS_MIN || len > LIMIT_SECRET_TOKEN_CHARS)
        check_parameter(check, "ClientRequestToken must be %u-%u characters long.",
                        LIMIT_SECRET_TOKEN_CHARS_MIN, LIMIT_SECRET_TOKEN_CHARS);
}

/* A secret's value. Messages do not quote it: nobody else may read it. */
static void check_value(struct check *check, const char *string, bool has_binary, size_t binary_len)
{
    if (string && has_binary)
        check_parameter(check, "You can't specify both a binary secret value and a string secret "
                               "value in the same secret.");
    if ((string && !*string) || (has_binary && binary_len == 0))
        check_parameter(check, "A secret value can not be empty.");
    if ((string && strlen(string) > LIMIT_SECRET_BYTES) || binary_len > LIMIT_SECRET_BYTES)
        check_parameter(check, "A secret value can have %u bytes.", LIMIT_SECRET_BYTES);
}

void check_plain_tags(struct check *check, size_t count, Secrets__Tag *const *tags)
{
    Ecs__Tag plain[LIMIT_TAGS], *list[LIMIT_TAGS];

    check_count(check, "Tags", count, LIMIT_TAGS);
    for (size_t i = 0; i < count && count <= LIMIT_TAGS; i++) {
        ecs__tag__init(&plain[i]);
        plain[i].key = tags[i]->key;
        plain[i].value = tags[i]->value;
        list[i] = &plain[i];
    }
    if (!check->problem)
        check_tags(check, count, list);
}

static void check_stage(struct check *check, const char *stage)
{
    if (!stage || !*stage)
        check_parameter(check, "A version stage can not be blank.");
    check_length(check, "VersionStage", stage, LIMIT_SECRET_STAGE_CHARS);
}

/* ---- changes */

static void check_secret_name(struct check *check, const char *name)
{
    if (!name || !*name ||
        strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/_+=.@!-") !=
            strlen(name))
        check_parameter(check, "Invalid name. Must be a valid name containing alphanumeric "
                               "characters, or any of the following: -/_+=.@!");
    check_length(check, "Name", name, LIMIT_NAME_CHARS);
}

void validate_create_secret(struct check *check, const void *message)
{
    static const char *const others[] = {"kms_key_id", "add_replica_regions",
                                         "force_overwrite_replica_secret", "type", NULL};
    const Secrets__CreateSecretRequest *request = message;

    check_secret_name(check, request->name);
    check_not_asked(check, &request->base, others);
    check_token(check, request->client_request_token);
    check_length(check, "Description", request->description, LIMIT_SECRET_DESCRIPTION_CHARS);
    check_value(check, request->secret_string, request->has_secret_binary,
                request->secret_binary.len);
    check_plain_tags(check, request->n_tags, request->tags);
}

void validate_put_secret_value(struct check *check, const void *message)
{
    static const char *const others[] = {"rotation_token", NULL};
    const Secrets__PutSecretValueRequest *request = message;

    check_secret_id(check, request->secret_id);
    check_not_asked(check, &request->base, others);
    check_token(check, request->client_request_token);
    if (!request->secret_string && !request->has_secret_binary)
        check_parameter(check, "You must provide either SecretString or SecretBinary.");
    check_value(check, request->secret_string, request->has_secret_binary,
                request->secret_binary.len);
    check_count(check, "VersionStages", request->n_version_stages, LIMIT_SECRET_STAGES);
    for (size_t i = 0; i < request->n_version_stages; i++)
        check_stage(check, request->version_stages[i]);
}

void validate_update_secret(struct check *check, const void *message)
{
    static const char *const others[] = {"kms_key_id", "type", NULL};
    const Secrets__UpdateSecretRequest *request = message;

    check_secret_id(check, request->secret_id);
    check_not_asked(check, &request->base, others);
    check_token(check, request->client_request_token);
    check_length(check, "Description", request->description, LIMIT_SECRET_DESCRIPTION_CHARS);
    check_value(check, request->secret_string, request->has_secret_binary,
                request->secret_binary.len);
}

void validate_update_secret_version_stage(struct check *check, const void *message)
{
    const Secrets__UpdateSecretVersionStageRequest *request = message;

    check_secret_id(check, request->secret_id);
    check_stage(check, request->version_stage);
    if (!request->move_to_version_id && !request->remove_from_version_id)
        check_parameter(check, "You must provide MoveToVersionId or RemoveFromVersionId.");
}

void validate_delete_secret(struct check *check, const void *message)
{
    const Secrets__DeleteSecretRequest *request = message;

    check_secret_id(check, request->secret_id);
    if (request->has_recovery_window_in_days && request->force_delete_without_recovery)
        check_parameter(check, "You can't use ForceDeleteWithoutRecovery in conjunction with "
                               "RecoveryWindowInDays.");
    if (request->has_recovery_window_in_days &&
        (request->recovery_window_in_days < 7 || request->recovery_window_in_days > 30))
        check_parameter(check, "RecoveryWindowInDays value must be between 7 and 30 days "
                               "(inclusive).");
}

void validate_restore_secret(struct check *check, const void *message)
{
    check_secret_id(check, ((const Secrets__RestoreSecretRequest *)message)->secret_id);
}

void validate_tag_secret(struct check *check, const void *message)
{
    const Secrets__TagResourceRequest *request = message;

    check_secret_id(check, request->secret_id);
    check_plain_tags(check, request->n_tags, request->tags);
}

void validate_untag_secret(struct check *check, const void *message)
{
    const Secrets__UntagResourceRequest *request = message;

    check_secret_id(check, request->secret_id);
    check_count(check, "TagKeys", request->n_tag_keys, LIMIT_TAGS);
}

/* ---- questions */

void validate_get_secret_value(struct check *check, const void *message)
{
    check_secret_id(check, ((const Secrets__GetSecretValueRequest *)message)->secret_id);
}

void validate_describe_secret(struct check *check, const void *message)
{
    check_secret_id(check, ((const Secrets__DescribeSecretRequest *)message)->secret_id);
}

void validate_get_resource_policy(struct check *check, const void *message)
{
    check_secret_id(check, ((const Secrets__GetResourcePolicyRequest *)message)->secret_id);
}

void validate_delete_resource_policy(struct check *check, const void *message)
{
    check_secret_id(check, ((const Secrets__DeleteResourcePolicyRequest *)message)->secret_id);
}

void validate_list_secret_version_ids(struct check *check, const void *message)
{
    const Secrets__ListSecretVersionIdsRequest *request = message;

    check_secret_id(check, request->secret_id);
    check_range(check, "MaxResults", request->has_max_results, request->max_results, 1, LIMIT_PAGE);
}

static void check_filter(struct check *check, const Secrets__Filter *filter)
{
    static const char *const keys[] = {"name", "description", "tag-key", "tag-value"};
    bool is_known = false;

    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        is_known = is_known || (filter->key && strcmp(filter->key, keys[i]) == 0);
    if (!is_known)
        check_parameter(check,
                        "Secrets are filtered by name, description, tag-key and tag-value; "
                        "'" QUOTED "' is not supported.",
                        filter->key ? filter->key : "");
    if (filter->n_values == 0)
        check_parameter(check, "Filter values can not be empty.");
    check_count(check, "Values", filter->n_values, LIMIT_SECRET_FILTERS);
}

static void check_filters(struct check *check, size_t count, Secrets__Filter *const *filters)
{
    check_count(check, "Filters", count, LIMIT_SECRET_FILTERS);
    for (size_t i = 0; i < count; i++)
        check_filter(check, filters[i]);
}

void validate_batch_get_secret_value(struct check *check, const void *message)
{
    const Secrets__BatchGetSecretValueRequest *request = message;

    if ((request->n_secret_id_list == 0) == (request->n_filters == 0))
        check_parameter(check, "Either SecretIdList or Filters has to be given, and not both.");
    if (request->n_filters == 0 && (request->has_max_results || request->next_token))
        check_parameter(check, "MaxResults and NextToken go with Filters.");
    check_range(check, "MaxResults", request->has_max_results, request->max_results, 1,
                LIMIT_BATCH_SECRETS);
    check_filters(check, request->n_filters, request->filters);
    check_count(check, "SecretIdList", request->n_secret_id_list, LIMIT_BATCH_SECRETS);
    for (size_t i = 0; i < request->n_secret_id_list && !check->problem; i++)
        check_secret_id(check, request->secret_id_list[i]);
}

void validate_list_secrets(struct check *check, const void *message)
{
    const Secrets__ListSecretsRequest *request = message;

    check_range(check, "MaxResults", request->has_max_results, request->max_results, 1, LIMIT_PAGE);
    check_filters(check, request->n_filters, request->filters);
    if ((request->sort_by && strcmp(request->sort_by, "name") != 0) ||
        (request->sort_order && (!request->sort_by || strcmp(request->sort_order, "asc") != 0)))
        check_parameter(check, "Secrets are listed by name, ascending: another SortBy or SortOrder "
                               "is not supported.");
}

void validate_get_random_password(struct check *check, const void *message)
{
    const Secrets__GetRandomPasswordRequest *request = message;

    check_range(check, "PasswordLength", request->has_password_length, request->password_length, 1,
                LIMIT_PASSWORD_CHARS);
    check_length(check, "ExcludeCharacters", request->exclude_characters, LIMIT_PASSWORD_CHARS);
}
