#include "server/api/volumes/validate_job.h"

#include <string.h>

#include "proto/limits/names.h"
#include "proto/limits/volumes.h"
#include "proto/operator.pb-c.h"
#include "proto/task/repository.h"
#include "proto/task/volume_name.h"

static void check_volume(struct check *check, const char *name, const char *cluster)
{
    if (!name || !volume_name_is_valid(name))
        check_parameter(check, "Volume name is missing or invalid: see `cais volumes list`.");
    check_length(check, "cluster", cluster, LIMIT_NAME_CHARS);
}

static void check_repository(struct check *check, const char *repository)
{
    const char *problem = repository && *repository ? repository_problem(repository) : NULL;

    check_length(check, "plan.repository", repository, LIMIT_BACKUP_REPOSITORY_CHARS);
    if (problem)
        check_parameter(check, "plan.repository %s.", problem);
}

static bool is_snapshot_id(const char *text)
{
    size_t len = strlen(text);

    return len >= 4 && len <= LIMIT_SNAPSHOT_CHARS && strspn(text, "0123456789abcdef") == len;
}

static void check_plan(struct check *check, const Operator__VolumeBackupPlan *plan)
{
    if (!plan)
        return;
    check_repository(check, plan->repository);
    check_length(check, "plan.secret", plan->secret, LIMIT_BACKUP_SECRET_CHARS);
    check_range(check, "plan.everySeconds", plan->has_every_seconds, plan->every_seconds, 0,
                LIMIT_BACKUP_EVERY_S);
    check_range(check, "plan.keep", plan->has_keep, plan->keep, 0, LIMIT_BACKUP_KEEP);
    check_length(check, "plan.before", plan->before, LIMIT_BACKUP_COMMAND_CHARS);
    check_length(check, "plan.after", plan->after, LIMIT_BACKUP_COMMAND_CHARS);
    check_length(check, "plan.container", plan->container, LIMIT_NAME_CHARS);
    check_count(check, "plan.forget", plan->n_forget, LIMIT_BACKUP_FORGET);
    for (size_t i = 0; i < plan->n_forget; i++)
        if (!is_snapshot_id(plan->forget[i]))
            check_parameter(check, "plan.forget must have ids of snapshots.");
}

void validate_move_volume(struct check *check, const void *message)
{
    const Operator__MoveVolumeRequest *request = message;

    check_volume(check, request->name, request->cluster);
    check_length(check, "worker", request->worker, LIMIT_NAME_CHARS);
}

void validate_backup_volume(struct check *check, const void *message)
{
    const Operator__BackupVolumeRequest *request = message;

    check_volume(check, request->name, request->cluster);
    check_plan(check, request->plan);
    if (request->plan_only && !request->plan)
        check_parameter(check, "planOnly requires a plan with the members to change.");
    if (request->plan_only && request->create_repository)
        check_parameter(check, "createRepository requires a backup, so omit planOnly.");
}

void validate_restore_volume(struct check *check, const void *message)
{
    const Operator__RestoreVolumeRequest *request = message;

    check_volume(check, request->name, request->cluster);
    check_length(check, "worker", request->worker, LIMIT_NAME_CHARS);
    check_plan(check, request->plan);
    if (request->snapshot && !is_snapshot_id(request->snapshot))
        check_parameter(check,
                        "snapshot must be an id of 4 to %u hex digits, as `restic snapshots` shows "
                        "it. Omit it for the newest.",
                        LIMIT_SNAPSHOT_CHARS);
}

void validate_cancel_volume_job(struct check *check, const void *message)
{
    const Operator__CancelVolumeJobRequest *request = message;

    check_volume(check, request->name, request->cluster);
}
