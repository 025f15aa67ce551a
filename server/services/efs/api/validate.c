#include "server/api/kms/keys.h"
#include "server/base/text.h"
#include "server/services/efs/api/api.h"
#include "server/services/efs/api/grants.h"
#include "server/services/efs/api/tables.h"

static void check_path(struct check *check, const char *path)
{
    scope(text_free) char *normal = efs_path_normalize(path);

    if (path && (!normal || *path != '/'))
        check_parameter(check, "Path must start with / and have no \"..\": " QUOTED, path);
}

/* Workers take a directory without permissions for one that is still being created. */
static void check_permissions(struct check *check, const char *text)
{
    size_t len = text ? strspn(text, "01234567") : 0;

    if (len < 3 || len > 4 || text[len] || text_ends_with(text, "000"))
        check_parameter(
            check, "Permissions must be 3 or 4 octal digits that allow something, such as 755.");
}

static void check_mount_key(void *check, const char *key)
{
    for (const char *const *unknown = efs_unknown_keys; *unknown; unknown++)
        if (strcasecmp(key, *unknown) == 0)
            check_refuse(check, COMMAND__ERROR_CODE__ERROR_MALFORMED_POLICY,
                         "The condition key \"%s\" is not supported: mounts do not have it.",
                         *unknown);
}

static void check_policy(struct check *check, const char *text)
{
    scope(text_free) char *error = NULL;
    scope(policy_free) struct policy *policy = NULL;

    if (check->problem)
        return;
    if (policy_parse_attached(text_bytes(text), &policy, &error) != 0)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_MALFORMED_POLICY, "%s", error);
    else if (policy_unsupported_key(policy, false))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_MALFORMED_POLICY,
                     "The condition key \"" QUOTED "\" is not supported.",
                     policy_unsupported_key(policy, false));
    else
        policy_each_key(policy, check_mount_key, check);
}

static void check_key(struct check *check, const void *message)
{
    const Efs__CreateFileSystemRequest *request = message;

    if (request->kms_key_id && !aws_key_matches("elasticfilesystem", request->kms_key_id))
        check_parameter(check, "KmsKeyId: " AWS_KEY_EXPECTED("elasticfilesystem") ".");
    if (request->kms_key_id && !request->encrypted)
        check_parameter(check, "KmsKeyId needs Encrypted.");
}

static int count_ids(const void *request)
{
    return !!access_text_in(request, "file_system_id") +
           !!access_text_in(request, "access_point_id") +
           !!access_text_in(request, "mount_target_id");
}

static void check_one_id(struct check *check, const void *request)
{
    if (count_ids(request) != 1)
        check_parameter(check,
                        "Specify exactly one of FileSystemId, MountTargetId and AccessPointId.");
}

static void check_at_most_one_id(struct check *check, const void *request)
{
    if (count_ids(request) > 1)
        check_parameter(check, "Specify only one of FileSystemId and AccessPointId.");
}

static const char *const ages[] = {
    "AFTER_1_DAY",   "AFTER_7_DAYS",   "AFTER_14_DAYS",  "AFTER_30_DAYS",  "AFTER_60_DAYS",
    "AFTER_90_DAYS", "AFTER_180_DAYS", "AFTER_270_DAYS", "AFTER_365_DAYS", NULL};

static const struct field_rule lifecycle_rules[] = {
    {"transition_to_ia", .choices = ages},
    {"transition_to_archive", .choices = ages},
    {"transition_to_primary_storage_class", .choices = CHOICES("AFTER_1_ACCESS")},
    {0},
};

static const struct field_rule backup_rules[] = {
    {"status", .required = true, .choices = CHOICES("DISABLED"),
     .error = "BackupPolicy.Status must be DISABLED: Cais does not back up file systems. Back up "
              "the pool on its server."},
    {0},
};

static const struct field_rule user_rules[] = {
    {"uid", .required = true, .max = INT32_MAX},
    {"gid", .required = true, .max = INT32_MAX},
    {0},
};

static const struct field_rule creation_rules[] = {
    {"owner_uid", .required = true, .max = INT32_MAX},
    {"owner_gid", .required = true, .max = INT32_MAX},
    {"permissions", .text = check_permissions},
    {0},
};

static const struct field_rule root_rules[] = {
    {"path", .min = 1, .max = 100, .text = check_path},
    {"creation_info", .rules = creation_rules},
    {0},
};

#define LISTINGS "DescribeFileSystems DescribeAccessPoints DescribeMountTargets"

const struct field_rule efs_rules[] = {
    {"file_system_id", .except = LISTINGS, .required = true},
    {"access_point_id", .except = LISTINGS, .required = true},
    {"mount_target_id", .except = LISTINGS, .required = true},
    {"file_system_id", .min = 1, .max = 128},
    {"access_point_id", .min = 1, .max = 128},
    {"mount_target_id", .min = 1, .max = 128},
    {"resource_id", .required = true, .max = 128},
    {"subnet_id", .required = true, .max = 47},
    {"creation_token", .only = "CreateFileSystem", .required = true, .max = 64},
    {"client_token", .required = true, .max = 64},
    {"performance_mode", .choices = CHOICES("generalPurpose", "maxIO")},
    {"throughput_mode", .choices = CHOICES("bursting", "provisioned", "elastic")},
    {"lifecycle_policies", .max = 3, .rules = lifecycle_rules},
    {"backup_policy", .required = true, .rules = backup_rules},
    {"policy", .required = true, .max = 20000, .text = check_policy},
    {"posix_user", .rules = user_rules},
    {"root_directory", .rules = root_rules},
    {"security_groups", .max = 5},
    {"tags", .tags = true},
    {"tag_keys", .required = true, .max = 50},
    {"max_items", .min = 1, .max = INT32_MAX},
    {"max_results", .min = 1, .max = INT32_MAX},
    {"kms_key_id", .max = 2048},
    {.only = "CreateFileSystem", .check = check_key},
    {.only = "DescribeMountTargets", .check = check_one_id},
    {.only = "DescribeAccessPoints", .check = check_at_most_one_id},
    {0},
};
