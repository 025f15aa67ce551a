/* Validates the requests that start or cancel a volume's job. */
#include <string.h>

#include "proto/limits/names.h"
#include "proto/limits/volumes.h"
#include "proto/operator.pb-c.h"
#include "server/api/volumes/read.h"
#include "server/model/task/archive_mark.h"
#include "server/model/task/repository.h"
#include "server/model/task/volume_name.h"

static void check_repository(struct check *check, const char *repository)
{
    const char *problem = repository && *repository ? repository_problem(repository) : NULL;

    if (problem)
        check_parameter(check, "plan.repository %s.", problem);
}

static bool is_snapshot_id(const char *text)
{
    size_t len = strlen(text);

    return len >= 4 && len <= LIMIT_SNAPSHOT_CHARS && strspn(text, "0123456789abcdef") == len;
}

/* restic separates tags with commas. */
static bool is_label(const char *text)
{
    return !strchr(text, ',');
}

static void check_plan_only(struct check *check, const void *message)
{
    const Operator__BackupVolumeRequest *request = message;

    if (request->plan_only && !request->plan)
        check_parameter(check, "planOnly requires a plan with the members to change.");
    if (request->plan_only && request->create_repository)
        check_parameter(check, "createRepository requires a backup, so omit planOnly.");
}

static void check_destination(struct check *check, const void *message)
{
    const Operator__MoveVolumeRequest *request = message;

    if (request->to_pool && request->worker && *request->worker)
        check_parameter(check, "A volume moves either to a worker or to the pool: specify one.");
    if (request->to_pool && request->to_standby)
        check_parameter(check, "toPool and toStandby exclude each other: specify one.");
    if (request->create && !request->to_pool)
        check_parameter(check, "create requires toPool.");
}

static void check_origin(struct check *check, const void *message)
{
    const Operator__RestoreVolumeRequest *request = message;

    if (request->has_time && (request->snapshot || request->plan))
        check_parameter(check,
                        "A volume is restored either to a time or from a backup: specify one.");
    if (request->has_time && request->time <= 0)
        check_parameter(check, "time must be after 1970.");
    if (request->automatic && (request->has_time || request->snapshot || request->plan))
        check_parameter(check,
                        "automatic continues from the standby copy: omit time, snapshot and plan.");
    if (request->alone && !request->has_time)
        check_parameter(check, "alone requires a time.");
    if (request->if_missing && (request->has_time || request->replace || request->worker))
        check_parameter(check, "ifMissing cannot be combined with time, replace or worker.");
}

static const struct field_rule plan_rules[] = {
    {"repository", .name = "plan.repository", .max = LIMIT_BACKUP_REPOSITORY_CHARS,
     .text = check_repository},
    {"secret", .name = "plan.secret", .max = LIMIT_BACKUP_SECRET_CHARS},
    {"every_seconds", .name = "plan.everySeconds", .max = LIMIT_BACKUP_EVERY_S},
    {"keep", .name = "plan.keep", .max = LIMIT_BACKUP_KEEP},
    {"before", .name = "plan.before", .max = LIMIT_BACKUP_COMMAND_CHARS},
    {"after", .name = "plan.after", .max = LIMIT_BACKUP_COMMAND_CHARS},
    {"container", .name = "plan.container", .max = LIMIT_NAME_CHARS},
    {"forget", .name = "plan.forget", .max = LIMIT_BACKUP_FORGET},
    {"forget", .valid = is_snapshot_id, .error = "plan.forget must have ids of snapshots."},
    {"archive", .valid = archive_name_is_valid,
     .error = "plan.archive must be a short name of letters, digits and hyphens."},
    {"label", .name = "plan.label", .max = LIMIT_ARCHIVE_LABEL_CHARS, .valid = is_label,
     .error = "plan.label must have at most {max} characters, and no comma."},
    {0},
};

const struct field_rule volume_job_rules[] = {
    {"name", .present = true, .valid = volume_name_is_valid,
     .error = "Volume name is missing or invalid: see `cais volumes list`."},
    {"cluster", .max = LIMIT_NAME_CHARS},
    {"worker", .max = LIMIT_NAME_CHARS},
    {"plan", .rules = plan_rules},
    {.only = "MoveVolume", .check = check_destination},
    {.only = "RestoreVolume", .check = check_origin},
    {.only = "BackupVolume", .check = check_plan_only},
    {"snapshot", .max = LIMIT_SNAPSHOT_CHARS, .valid = is_snapshot_id,
     .error = "snapshot must be an id of 4 to {max} hex digits, as `restic snapshots` shows it. "
              "Omit it for the newest."},
    {0},
};
