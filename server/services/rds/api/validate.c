/* Validates RDS requests. The engines' scripts rely on the alphabets of names and passwords. */
#include <fnmatch.h>

#include "proto/limits/api.h"
#include "proto/limits/ecs.h"
#include "proto/limits/rds.h"
#include "server/base/text.h"
#include "server/model/task/archive_mark.h"
#include "server/model/task/database_tags.h"
#include "server/services/rds/api/api.h"
#include "server/services/rds/api/engines.h"

#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define ALNUM   LETTERS "0123456789"
#define CREATE  "CreateDBInstance"
#define RESTORE "RestoreDBInstanceFromDBSnapshot"
#define TO_TIME "RestoreDBInstanceToPointInTime"

#define check_combination(check, ...)                                                              \
    check_refuse((check), COMMAND__ERROR_CODE__ERROR_INVALID_REQUEST, __VA_ARGS__)

static bool is_name(const char *text, const char *alphabet)
{
    return strspn(text, LETTERS) > 0 && !text[strspn(text, alphabet)];
}

static bool is_printable(const char *text)
{
    while (*text >= ' ' && *text <= '~')
        text++;
    return !*text;
}

static bool matches_any(const char *text, const char *const *patterns)
{
    while (*patterns && fnmatch(*patterns, text, FNM_CASEFOLD) != 0)
        patterns++;
    return *patterns != NULL;
}

/* ---- names */

static void check_identifier(struct check *check, const char *text)
{
    if (text && (!is_name(text, ALNUM "-") || strstr(text, "--") || text_ends_with(text, "-")))
        check_parameter(check,
                        "The identifier '" QUOTED
                        "' must start with a letter, and have only letters, digits and single "
                        "hyphens between them.",
                        text);
}

static void check_group_name(struct check *check, const char *text)
{
    if (text[strspn(text, ALNUM "-_. ")] || matches_any(text, CHOICES("default", "default.*")))
        check_parameter(check,
                        "The name '" QUOTED "' must have only letters, digits, spaces and -_. and "
                        "must not be that of a default group.",
                        text);
}

static void check_sql_name(struct check *check, const char *text)
{
    if (text && *text && !is_name(text, ALNUM "_"))
        check_parameter(
            check,
            "The name '" QUOTED
            "' must start with a letter, and have only letters, digits and underscores.",
            text);
    if (text && matches_any(text, CHOICES("rdsadmin", "public", "none", "pg_*", "template[01]",
                                          "information_schema", "performance_schema")))
        check_parameter(check, "The name '" QUOTED "' is reserved by the engine.", text);
}

static void check_arn(struct check *check, const char *text)
{
    if (!db_kind_of_arn(text))
        check_parameter(check, "ResourceName must be the ARN of a DB instance, snapshot or group.");
}

/* ---- instances */

static void check_engine(struct check *check, const char *text)
{
    if (text && !db_engine_named(text))
        check_parameter(
            check, "Cais does not run the engine '" QUOTED "': use postgres, mysql or mariadb.",
            text);
}

static void check_version(struct check *check, const char *text)
{
    if (text && *text && !db_version_is_valid(text))
        check_parameter(check, "The version '" QUOTED "' must be like 16 or 8.0.34.", text);
}

static void check_class(struct check *check, const char *text)
{
    if (text && db_class_memory_mib(text) == 0)
        check_parameter(check,
                        "DBInstanceClass '" QUOTED
                        "' must be of a db.t, db.m or db.r family, from micro to 24xlarge.",
                        text);
}

static bool is_password(const char *text)
{
    return is_printable(text) && !strpbrk(text, "/\"@");
}

static void check_window(struct check *check, const char *text)
{
    if (text && db_window_next_ms(text, 0) == 0)
        check_parameter(check, "PreferredBackupWindow must have the form hh24:mi-hh24:mi.");
}

static void check_create(struct check *check, const void *message)
{
    const Rds__CreateDBInstanceRequest *request = message;

    if (!request->master_user_password == !request->manage_master_user_password &&
        (request->master_user_password || !db_named_definition(message)))
        check_combination(check, "Specify either MasterUserPassword or ManageMasterUserPassword.");
    if (request->multi_az && request->availability_zone)
        check_combination(check, "A Multi-AZ instance must not have an AvailabilityZone.");
}

static void check_resource_id(struct check *check, const char *text)
{
    if (text && *text && !(text_starts_with(text, "db-") && archive_name_is_valid(text)))
        check_parameter(check, "SourceDbiResourceId must be like db-0123456789ABCDEF0123456789.");
}

static void check_point_in_time(struct check *check, const void *message)
{
    const Rds__RestoreDBInstanceToPointInTimeRequest *request = message;

    if (!message_has_value(message, "source_db_instance_identifier") &&
        !message_has_value(message, "source_dbi_resource_id"))
        check_combination(check, "Specify SourceDBInstanceIdentifier or SourceDbiResourceId.");
    if (!request->has_restore_time == !request->use_latest_restorable_time)
        check_combination(check, "Specify either RestoreTime or UseLatestRestorableTime.");
    if (request->restore_time < 0)
        check_parameter(check, "RestoreTime must not be before 1970.");
    if (request->engine && !text_equals(request->engine, "postgres"))
        check_combination(check, "Engine must be postgres, since Cais archives no other engine's "
                                 "log: use RestoreDBInstanceFromDBSnapshot.");
}

static void check_delete(struct check *check, const void *message)
{
    const Rds__DeleteDBInstanceRequest *request = message;

    if (!request->final_db_snapshot_identifier == !request->skip_final_snapshot)
        check_combination(check, "Specify either FinalDBSnapshotIdentifier or SkipFinalSnapshot.");
}

/* ---- parameters */

static void check_family(struct check *check, const char *text)
{
    if (text && !db_engine_of_family(text))
        check_parameter(
            check, "The family '" QUOTED "' must be like postgres16, mysql8.0 or mariadb10.11.",
            text);
}

static void check_parameter_name(struct check *check, const char *text)
{
    if (!is_name(text, ALNUM "_.") || db_parameter_is_fixed(text))
        check_parameter(check, "The parameter '" QUOTED "' cannot be set in Cais.", text);
}

static void check_parameter_value(struct check *check, const char *text)
{
    if (!text || !is_printable(text))
        check_parameter(check, "ParameterValue is required, and must be printable ASCII.");
    else if (matches_any(text, CHOICES("/*", "*../*")))
        check_unsupported(check, true, "A path in ParameterValue");
    else
        check_unsupported(check, strchr(text, '{'), "A formula in ParameterValue");
}

static void check_force_ssl(struct check *check, const void *message)
{
    const Rds__Parameter *parameter = message;

    if (text_equals(parameter->parameter_name, "rds.force_ssl") &&
        !text_in_list(parameter->parameter_value, CHOICES("0", "1")))
        check_parameter(check, "rds.force_ssl must be 0 or 1.");
}

static void check_reset(struct check *check, const void *message)
{
    const Rds__ResetDBParameterGroupRequest *request = message;

    if ((request->n_parameters == 0) == !request->reset_all_parameters)
        check_combination(check, "Specify either Parameters or ResetAllParameters.");
}

/* ---- rules */

#define LOG_TYPES                                                                                  \
    .max = 5, .choices = CHOICES("postgresql", "upgrade", "error", "general", "slowquery")

static const struct field_rule export_rules[] = {
    {"enable_log_types", LOG_TYPES},
    {"disable_log_types", LOG_TYPES},
    {0},
};

static const struct field_rule parameter_rules[] = {
    {"parameter_name", .required = true, .max = LIMIT_DB_IDENTIFIER_CHARS,
     .text = check_parameter_name},
    {"apply_method", .required = true, .choices = CHOICES("immediate", "pending-reboot")},
    {"source", .unsupported = true},
    {0},
};

static const struct field_rule value_rules[] = {
    {"parameter_value", .max = LIMIT_DB_VALUE_CHARS, .text = check_parameter_value},
    {.check = check_force_ssl},
    {0},
};

static void check_class_tag(struct check *check, const void *item)
{
    const Secrets__Tag *tag = item;

    if (text_equals(tag->key, DB_CLASS_DEFAULTS_TAG) && !text_equals(tag->value, "on") &&
        !text_equals(tag->value, "off"))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                     "The tag " DB_CLASS_DEFAULTS_TAG " must be on or off.");
}

static const struct field_rule tag_rules[] = {{.check = check_class_tag}, {0}};

static const struct field_rule filter_rules[] = {
    {"name", .required = true, .choices = CHOICES("db-instance-id", "dbi-resource-id", "engine")},
    {"values", .required = true, .max = LIMIT_PAGE},
    {0},
};

#define NETWORK_IDS .name = "The id of a subnet or security group", .max_each = LIMIT_NAME_CHARS
#define NAME        .required = true, .max = LIMIT_NAME_CHARS

const struct field_rule rds_rules[] = {
    {"engine", .text = check_engine},
    {"engine", .only = CREATE, .required = true},
    {"db_instance_identifier", .except = "DescribeDBInstances DescribeDBSnapshots", NAME},
    {"db_instance_identifier", .only = CREATE " " RESTORE, .max = LIMIT_DB_IDENTIFIER_CHARS,
     .text = check_identifier},
    {"db_instance_class", .only = CREATE, .required = true},
    {"db_instance_class", .max = LIMIT_DB_IDENTIFIER_CHARS, .text = check_class},
    {"engine_version", .text = check_version},
    {"db_name", .max = LIMIT_DB_IDENTIFIER_CHARS, .text = check_sql_name},
    {"db_name", .only = RESTORE, .unsupported = true},
    {"master_username", .required = true, .max = LIMIT_DB_IDENTIFIER_CHARS, .text = check_sql_name},
    {"master_user_password", .min = 8, .max = 128},
    {"master_user_password", .valid = is_password,
     .error = "{name} must have only printable ASCII characters other than '/', '\"' and '@'."},
    {"port", .min = 1150, .max = 65535},
    {"db_port_number", .min = 1150, .max = 65535},
    {"availability_zone", .max = LIMIT_NAME_CHARS},
    {"vpc_security_group_ids", .max = LIMIT_DB_SECURITY_GROUPS},
    {"vpc_security_group_ids", NETWORK_IDS},
    {"backup_retention_period", .max = LIMIT_DB_RETENTION_DAYS},
    {"preferred_backup_window", .text = check_window},
    {"enable_cloudwatch_logs_exports", LOG_TYPES},
    {"cloudwatch_logs_export_configuration", .rules = export_rules},
    {"allocated_storage", .min = 1, .max = 65536},
    {"max_allocated_storage", .max = 65536},
    {"storage_type", .choices = CHOICES("standard", "gp2", "gp3", "io1", "io2")},
    {"preferred_maintenance_window", .max = sizeof "ddd:hh:mi-ddd:hh:mi" - 1},
    {"license_model", .choices = CHOICES("postgresql-license", "general-public-license")},
    {"engine_lifecycle_support", .choices = CHOICES("open-source-rds-extended-support",
                                                    "open-source-rds-extended-support-disabled")},
    {"network_type", .choices = CHOICES("IPV4")},
    {"monitoring_interval", .max = 60},
    {"monitoring_role_arn", .max = LIMIT_NAME_CHARS},
    {.only = CREATE, .check = check_create},
    {"target_db_instance_identifier", .required = true, .max = LIMIT_DB_IDENTIFIER_CHARS,
     .text = check_identifier},
    {"source_db_instance_identifier", .max = LIMIT_NAME_CHARS},
    {"source_dbi_resource_id", .text = check_resource_id},
    {.only = TO_TIME, .check = check_point_in_time},
    {.only = "DeleteDBInstance", .check = check_delete},

    {"db_snapshot_identifier", .except = "DescribeDBSnapshots", .required = true},
    {"db_snapshot_identifier", .only = "CreateDBSnapshot", NAME, .text = check_identifier},
    {"final_db_snapshot_identifier", .max = LIMIT_NAME_CHARS, .text = check_identifier},
    {"snapshot_type", .choices = CHOICES("manual", "automated")},

    {"db_subnet_group_name", .only = "CreateDBSubnetGroup ModifyDBSubnetGroup DeleteDBSubnetGroup",
     NAME, .text = check_group_name},
    {"db_subnet_group_description", .max = LIMIT_NAME_CHARS},
    {"subnet_ids", .required = true, .max = LIMIT_DB_SUBNETS},
    {"subnet_ids", NETWORK_IDS},
    {"db_parameter_group_name",
     .only = "CreateDBParameterGroup ModifyDBParameterGroup ResetDBParameterGroup "
             "DeleteDBParameterGroup",
     NAME, .text = check_group_name},
    {"db_parameter_group_name", .only = "DescribeDBParameters", NAME},
    {"db_parameter_group_family", .only = "CreateDBParameterGroup", .required = true},
    {"db_parameter_group_family", .text = check_family},
    {"description", .max = LIMIT_NAME_CHARS},
    {"parameters", .max = LIMIT_DB_PARAMETERS, .rules = parameter_rules},
    {"parameters", .only = "ModifyDBParameterGroup", .rules = value_rules},
    {.only = "ResetDBParameterGroup", .check = check_reset},
    {"source", .choices = CHOICES("user")},
    {"option_group_name", .only = "CreateOptionGroup DeleteOptionGroup", NAME,
     .text = check_group_name},
    {"option_group_description", .max = LIMIT_NAME_CHARS},
    {"engine_name", .required = true, .text = check_engine},
    {"major_engine_version", .required = true, .text = check_version},

    {"resource_name", .required = true, .text = check_arn},
    {"tags", .tags = true},
    {"tags", .rules = tag_rules},
    {"tag_keys", .max = LIMIT_TAGS},
    {"filters", .max = 3, .rules = filter_rules},
    {"max_records", .min = 20, .max = LIMIT_PAGE},
    {0},
};
