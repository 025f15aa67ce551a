/* Validates AWS Secrets Manager requests (secrets.proto). */
#include <string.h>

#include "proto/limits/api.h"
#include "proto/limits/ecs.h"
#include "proto/limits/names.h"
#include "proto/limits/secrets.h"
#include "server/api/iam/unsupported.h"
#include "server/api/kit/fields.h"
#include "server/api/kms/keys.h"
#include "server/api/secretsmanager/api.h"
#include "server/base/text.h"
#include "server/model/task/secret.h"

static void check_secret_id(struct check *check, const char *id)
{
    if (!id || !*id)
        check_parameter(check, "SecretId can not be blank.");
    check_length(check, "SecretId", id, LIMIT_SECRET_ID_CHARS);
}

static void check_not_reserved(struct check *check, const char *name)
{
    if (name && text_starts_with(name, SECRET_OF_RDS))
        check_parameter(check, "Name must not start with " SECRET_OF_RDS ", which RDS uses.");
}

/* Clients of 0.3.0 could create other names with RDS's prefix, and must be able to delete them. */
static void check_not_of_rds(struct check *check, const char *id)
{
    scope(secret_reference_fini) struct secret_reference reference = {0};

    secret_reference_read(id ? id : "", &reference);
    if (secret_is_internal(reference.name) ||
        text_starts_with(reference.name, SECRET_OF_RDS_MANAGED))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_INVALID_REQUEST,
                     "This secret is managed by RDS: use ModifyDBInstance or DeleteDBInstance.");
}

static void check_token(struct check *check, const char *token)
{
    size_t len = token ? strlen(token) : LIMIT_SECRET_TOKEN_CHARS;

    if (len < LIMIT_SECRET_TOKEN_CHARS_MIN || len > LIMIT_SECRET_TOKEN_CHARS)
        check_parameter(check, "ClientRequestToken must be %u-%u characters long.",
                        LIMIT_SECRET_TOKEN_CHARS_MIN, LIMIT_SECRET_TOKEN_CHARS);
}

/* Error messages never quote a secret's value, because nobody else may read it. */
static void check_value(struct check *check, const void *message)
{
    const ProtobufCMessage *request = message;
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(request->descriptor, "secret_binary");
    const char *string = field_text(request, "secret_string");
    bool has_binary = message_has(request, field);
    size_t len = string ? strlen(string)
                        : message_const_member(request, ProtobufCBinaryData, field->offset).len;

    if (string && has_binary)
        check_parameter(check, "You can't specify both a binary secret value and a string secret "
                               "value in the same secret.");
    if (!string && !has_binary &&
        request->descriptor == &secrets__put_secret_value_request__descriptor)
        check_parameter(check, "You must provide either SecretString or SecretBinary.");
    if ((string || has_binary) && len == 0)
        check_parameter(check, "A secret value can not be empty.");
    if (len > LIMIT_SECRET_BYTES)
        check_parameter(check, "A secret value can have at most %u bytes.", LIMIT_SECRET_BYTES);
}

static void check_stage(struct check *check, const char *stage)
{
    if (!stage || !*stage)
        check_parameter(check, "A version stage can not be blank.");
    check_length(check, "VersionStage", stage, LIMIT_SECRET_STAGE_CHARS);
}

static void check_move(struct check *check, const void *message)
{
    const Secrets__UpdateSecretVersionStageRequest *request = message;

    check_stage(check, request->version_stage);
    if (!request->move_to_version_id && !request->remove_from_version_id)
        check_parameter(check, "You must provide MoveToVersionId or RemoveFromVersionId.");
}

static void check_delete(struct check *check, const void *message)
{
    const Secrets__DeleteSecretRequest *request = message;

    if (request->has_recovery_window_in_days && request->force_delete_without_recovery)
        check_parameter(check, "You can't use ForceDeleteWithoutRecovery in conjunction with "
                               "RecoveryWindowInDays.");
}

static void check_batch(struct check *check, const void *message)
{
    const Secrets__BatchGetSecretValueRequest *request = message;

    if ((request->n_secret_id_list == 0) == (request->n_filters == 0))
        check_parameter(check, "Specify either SecretIdList or Filters, but not both.");
    if (request->n_filters == 0 && (request->has_max_results || request->next_token))
        check_parameter(check, "MaxResults and NextToken are only valid with Filters.");
}

static void check_order(struct check *check, const void *message)
{
    const Secrets__ListSecretsRequest *request = message;

    if ((request->sort_by && strcmp(request->sort_by, "name") != 0) ||
        (request->sort_order && (!request->sort_by || strcmp(request->sort_order, "asc") != 0)))
        check_parameter(check, "Only SortBy name with SortOrder asc is supported.");
}

static void check_key(struct check *check, const char *key)
{
    if (key && *key && !aws_key_matches("secretsmanager", key))
        check_parameter(check, "KmsKeyId is not supported: " AWS_KEY_EXPECTED("secretsmanager."));
}

static void check_policy(struct check *check, const void *message)
{
    const Secrets__PutResourcePolicyRequest *request = message;
    scope(policy_free) struct policy *policy =
        check_attached_policy(check, request->resource_policy);

    if (policy && request->block_public_policy && policy_is_public(policy))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_CONFLICT,
                     "BlockPublicPolicy is set, but the policy allows everybody. Name the "
                     "principals, or add a StringEquals condition such as aws:PrincipalAccount.");
}

static const struct field_rule filter_rules[] = {
    {"key", .required = true, .choices = CHOICES("name", "description", "tag-key", "tag-value"),
     .error = "The filter key must be name, description, tag-key or tag-value; '{value}' is not "
              "supported."},
    {"values", .required = true, .error = "Filter values can not be empty."},
    {"values", .max = LIMIT_SECRET_FILTERS},
    {0},
};

const struct field_rule secret_rules[] = {
    {"secret_id", .text = check_secret_id},
    {"secret_id",
     .only = "PutSecretValue UpdateSecret UpdateSecretVersionStage DeleteSecret PutResourcePolicy",
     .text = check_not_of_rds},
    {"name", .required = true, .charset = ALPHANUMERIC "/_+=.@!-",
     .error = "Invalid name. Must be a valid name containing alphanumeric characters, or any of "
              "the following: -/_+=.@!"},
    {"name", .max = LIMIT_NAME_CHARS, .text = check_not_reserved},
    {"kms_key_id", .text = check_key},
    {"resource_policy", .required = true, .max = LIMIT_SECRET_POLICY_BYTES},
    {.only = "PutResourcePolicy", .check = check_policy},
    {"add_replica_regions", .unsupported = true},
    {"force_overwrite_replica_secret", .unsupported = true},
    {"type", .unsupported = true},
    {"rotation_token", .unsupported = true},
    {"client_request_token", .text = check_token},
    {"description", .max = LIMIT_SECRET_DESCRIPTION_CHARS},
    {.only = "CreateSecret PutSecretValue UpdateSecret", .check = check_value},
    {"version_stages", .max = LIMIT_SECRET_STAGES, .text = check_stage},
    {.only = "UpdateSecretVersionStage", .check = check_move},
    {.only = "DeleteSecret", .check = check_delete},
    {"recovery_window_in_days", .min = 7, .max = 30,
     .error = "RecoveryWindowInDays value must be between 7 and 30 days (inclusive)."},
    {"tags", .tags = true},
    {"tag_keys", .max = LIMIT_TAGS},
    {.only = "BatchGetSecretValue", .check = check_batch},
    {"max_results", .only = "BatchGetSecretValue", .min = 1, .max = LIMIT_BATCH_SECRETS},
    {"max_results", .min = 1, .max = LIMIT_PAGE},
    {"filters", .max = LIMIT_SECRET_FILTERS, .rules = filter_rules},
    {"secret_id_list", .max = LIMIT_BATCH_SECRETS, .text = check_secret_id},
    {.only = "ListSecrets", .check = check_order},
    {"password_length", .min = 1, .max = LIMIT_PASSWORD_CHARS},
    {"exclude_characters", .max = LIMIT_PASSWORD_CHARS},
    {0},
};
