/* The steps of point-in-time recovery. The uploads themselves need none. */
#include "server/base/text.h"
#include "server/services/rds/api/archives.h"
#include "server/services/rds/manager/plan.h"
#include "server/services/rds/manager/scripts.h"

enum { FIRST_UPLOAD_MS = 60000 };

static Database__AdvanceInstance advance_of(const Database__Instance *instance,
                                            Database__Event event)
{
    Database__AdvanceInstance advance = DATABASE__ADVANCE_INSTANCE__INIT;

    advance.name = instance->name;
    advance.id = instance->id;
    advance.generation = instance->generation;
    advance.event = event;
    return advance;
}

/* ---- archiving */

/* `target` is NULL to end the archive. */
static int order(struct db_plan *plan, const Database__Instance *instance,
                 Database__ArchiveTarget *target)
{
    Database__AdvanceInstance advance = advance_of(instance, DB_EVENT(ARCHIVE));

    advance.archive = target;
    return db_plan_add(plan, message_copy(&advance.base));
}

/* A snapshot that starts before the first upload would have to be repeated. */
static bool awaits_first_upload(const Database__Archive *archive, uint64_t now_ms)
{
    return !*archive->mark && !*archive->problem && now_ms - archive->ordered_ms < FIRST_UPLOAD_MS;
}

static int follow_task(struct db_plan *plan, const Database__Instance *instance,
                       const struct db_parts *parts, const Volume__Volume *volume)
{
    Database__ArchiveTarget target = DATABASE__ARCHIVE_TARGET__INIT;
    Operator__VolumeBackupPlan upload = OPERATOR__VOLUME_BACKUP_PLAN__INIT;
    Database__Backup location = DATABASE__BACKUP__INIT;
    scope(text_free) char *command = mem_format(DB_SCRIPT_RUN "%sarchive", db_archive_sh);
    scope(text_free) char *repository = NULL;
    int r;

    location.repository = (char *)plan->repository;
    r = db_repository_of(plan, &location, &repository);
    if (r < 0)
        return err_up(r);
    upload.repository = repository;
    upload.secret = (char *)db_secret_of(plan, repository);
    upload.before = command;
    upload.archive = instance->id;
    target.worker_seq = parts->worker->seq;
    target.task_id = parts->task->id;
    target.volume = volume->name;
    target.plan = &upload;
    if (!instance->archive || !message_equals(&instance->archive->target->base, &target.base))
        return order(plan, instance, &target);
    return awaits_first_upload(instance->archive, plan->now_ms) ? DB_PLANNED : 0;
}

int db_plan_archive(struct db_plan *plan, const Database__Instance *instance,
                    const struct db_parts *parts, const Volume__Volume *volume)
{
    int r;

    if (instance->phase != DB_PHASE(SERVE) || !parts->is_healthy || !volume)
        return 0;
    if (instance->spec->backup_retention_period == 0 || !db_engine_archives(instance->spec) ||
        !plan->repository)
        return instance->archive ? order(plan, instance, NULL) : 0;
    r = db_plan_backup_secret(plan, plan->repository);
    if (r == 0)
        r = follow_task(plan, instance, parts, volume);
    return r < 0 ? err_up(r) : r;
}

/* ---- restoring */

void db_restore_from_archive(const Database__Recovery *recovery,
                             Operator__RestoreVolumeRequest *request)
{
    request->plan->archive = mem_string(recovery->source_id);
    SET(request->plan, restore_time, (int64_t)recovery->wanted_ms);
    SET(request->plan, use_latest, recovery->uses_latest);
}

int db_plan_recovered(struct db_plan *plan, const Database__Instance *instance,
                      const Volume__Volume *volume)
{
    Database__AdvanceInstance advance = advance_of(instance, DB_EVENT(RESTORED));
    const Volume__Job *job = volume ? volume->last_job : NULL;

    if (!instance->restored || !instance->recovery || instance->recovery->restored_ms != 0 ||
        !job || job->snapshot_ms == 0)
        return 0;
    advance.restored_ms = job->snapshot_ms;
    advance.label = job->label;
    return db_plan_add(plan, message_copy(&advance.base));
}
