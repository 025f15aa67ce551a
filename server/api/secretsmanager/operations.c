#include "proto/secrets.pb-c.h"
#include "server/api/secretsmanager/api.h"
#include "server/api/secretsmanager/tables.h"

#define OPERATION(Name, name)                                                                      \
    .api = &secrets_api, "secretsmanager." #Name, &secrets__##name##_request__descriptor,          \
    &secrets__##name##_response__descriptor
#define READ(Name, name) .kind = OPERATION_READS, OPERATION(Name, name)
#define CHANGE(Name, name)                                                                         \
    .kind = OPERATION_CHANGES, .render = render_managed, .build = build_change_secret,             \
    OPERATION(Name, name)

static const struct operation operations[] = {
    {CHANGE(CreateSecret, create_secret), .grows = true},
    {CHANGE(PutSecretValue, put_secret_value), .grows = true},
    {CHANGE(UpdateSecret, update_secret), .grows = true},
    {CHANGE(UpdateSecretVersionStage, update_secret_version_stage)},
    {CHANGE(DeleteSecret, delete_secret)},
    {CHANGE(RestoreSecret, restore_secret)},
    {CHANGE(TagResource, tag_resource)},
    {CHANGE(UntagResource, untag_resource)},
    {READ(GetSecretValue, get_secret_value), .render = render_get_secret_value,
     .record = RECORD_ALWAYS},
    {READ(BatchGetSecretValue, batch_get_secret_value), .render = render_batch_get_secret_value,
     .access = access_batch_of_secrets, .record = RECORD_ALWAYS},
    {READ(DescribeSecret, describe_secret), .render = render_describe_secret},
    {READ(ListSecrets, list_secrets), .render = render_list_secrets, .access = access_any},
    {READ(ListSecretVersionIds, list_secret_version_ids), .render = render_list_secret_version_ids},
    {READ(GetResourcePolicy, get_resource_policy), .render = render_get_resource_policy},
    {CHANGE(PutResourcePolicy, put_resource_policy), .grows = true},
    {CHANGE(DeleteResourcePolicy, delete_resource_policy)},
    {READ(GetRandomPassword, get_random_password), .render = render_get_random_password},
};

static const struct error_row errors[] = {
    {NULL, COMMAND__ERROR_CODE__ERROR_MALFORMED_POLICY, "MalformedPolicyDocumentException"},
    {"PutResourcePolicy", COMMAND__ERROR_CODE__ERROR_CONFLICT, "PublicPolicyException"},
    {NULL, COMMAND__ERROR_CODE__ERROR_SERVER, "InternalServiceError"},
};

static const struct command_row commands[] = {
    {COMMAND__COMMAND__BODY_CHANGE_SECRET, apply_change_secret},
};

static const struct member_key member_keys[] = {
    {"secretsmanager:Description", "CreateSecret UpdateSecret", "description", NULL},
    {"secretsmanager:ForceDeleteWithoutRecovery", "DeleteSecret", "force_delete_without_recovery",
     NULL},
    {"secretsmanager:Name", "CreateSecret", "name", NULL},
    {"secretsmanager:RecoveryWindowInDays", "DeleteSecret", "recovery_window_in_days", NULL},
    {"secretsmanager:VersionStage", "UpdateSecretVersionStage", "version_stage", NULL},
};

const struct api_definition secrets_api = {
    .service = "secretsmanager",
    .target = "secretsmanager.",
    .prefix = "secretsmanager.",
    .access = access_secrets,
    API_ROWS(operations, operation_count),
    API_ROWS(errors, error_count),
    API_ROWS(commands, command_count),
    API_ROWS(member_keys, member_key_count),
    API_TABLES(&secret_table, &secret_value_table),
    .rules = secret_rules,
    .invalid = COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
    .bad_token = "Invalid token.",
    .check = check_secrets,
    .resource_tag_prefix = "secretsmanager:ResourceTag/",
};
