/*
 * The steps of DB snapshots. Each is a backup of its instance's volume, into which the job's
 * `before` command writes a consistent copy. That command ends with the snapshot's id, by which the
 * job is found again. Jobs run one at a time, because pruning needs the repository for itself.
 */
#include "proto/limits/volumes.h"
#include "server/api/secretsmanager/tables.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/task_phase.h"
#include "server/services/rds/api/archives.h"
#include "server/services/rds/manager/plan.h"
#include "server/services/rds/manager/scripts.h"

struct source {
    Database__Instance *instance;
    struct db_parts parts;
    Volume__Volume *volume; /* May be NULL. */
};

struct pass {
    struct db_plan *plan;
    struct source *sources;
    size_t source_count;
    bool has_job;
    bool has_snapshot;        /* One that is not deleted. */
    Database__Snapshot *next; /* The oldest one whose job could start. */
};

static int read_sources(struct pass *pass)
{
    scope(scan_fini) struct scan scan = scan_all(pass->plan->txn, &db_instances.table);
    const Database__Instance *instance;

    while (scan_next(&scan, &instance)) {
        struct source *source;

        pass->sources = mem_grow(pass->sources, pass->source_count, sizeof *source);
        source = &pass->sources[pass->source_count++];
        *source = (struct source){.instance = scan_take(&scan)};
        scan.error = db_parts_read(scan.txn, instance, &source->parts);
        if (scan.error == 0)
            scan.error = db_volume_read(scan.txn, instance, &source->parts, &source->volume);
        pass->has_job |= source->volume && source->volume->job;
    }
    return err_up(scan.error);
}

static void pass_fini_scoped(struct pass *pass)
{
    for (size_t i = 0; i < pass->source_count; i++) {
        db_instance_free(pass->sources[i].instance);
        db_parts_fini(&pass->sources[i].parts);
        volume_record_free(pass->sources[i].volume);
    }
    free(pass->sources);
    db_snapshot_free(pass->next);
}

static const struct source *source_of(const struct pass *pass, const Database__Snapshot *snapshot)
{
    for (size_t i = 0; i < pass->source_count; i++)
        if (text_equals(pass->sources[i].instance->id, snapshot->instance_id))
            return &pass->sources[i];
    return NULL;
}

static ProtobufCMessage *advance_new(const Database__Snapshot *snapshot, const char *backup_id,
                                     const char *problem)
{
    Database__AdvanceSnapshot advance = DATABASE__ADVANCE_SNAPSHOT__INIT;

    advance.name = snapshot->name;
    advance.id = snapshot->id;
    advance.backup_id = (char *)backup_id;
    advance.problem = (char *)problem;
    return message_copy(&advance.base);
}

/* ---- snapshots that are being created */

/* A job that found no task has not run its commands, so it has no data. */
static bool is_job_of(const Volume__Job *job, const Database__Snapshot *snapshot)
{
    return job && *job->task_id && job->plan->before &&
           text_ends_with(job->plan->before, snapshot->id);
}

static bool can_back_up(const struct source *source)
{
    if (!source || !source->parts.is_healthy || task_is_silent(source->parts.status))
        return false;
    if (source->instance->phase == DB_PHASE(FINAL)) /* No member may still admit clients. */
        return !db_is_replicated(source->instance) || source->parts.has_all_members;
    return source->instance->phase == DB_PHASE(SERVE);
}

/* Return the command with the snapshot's result, or NULL. A job that failed because its task was
 * replaced is repeated, for up to a day. */
static ProtobufCMessage *find_result(const struct source *source,
                                     const Database__Snapshot *snapshot, uint64_t now_ms)
{
    const Volume__Volume *volume = source ? source->volume : NULL;
    const Volume__Job *job =
        volume && is_job_of(volume->last_job, snapshot) ? volume->last_job : NULL;

    if (volume && volume->job)
        return NULL;
    if (job && (!*job->problem ||
                (can_back_up(source) && text_equals(job->task_id, source->parts.task->id))))
        return advance_new(snapshot, job->snapshot, job->problem);
    if (!source || snapshot->is_deleted)
        return advance_new(snapshot, "", "it was deleted");
    if (now_ms < snapshot->created_ms + DB_DAY_MS)
        return NULL;
    return advance_new(snapshot, "",
                       "it was not saved within a day, because the instance did not stay "
                       "available or other snapshots took that long");
}

/* ---- snapshots that were saved */

/* The start of the retention period is restored from the snapshot before it, so one that the
 * archive continues stays for another day. */
static bool has_expired(const struct pass *pass, const Database__Snapshot *snapshot)
{
    const struct source *source = source_of(pass, snapshot);
    int32_t days = (source ? source->instance->spec : snapshot->spec)->backup_retention_period;

    if (snapshot->kind != DB_SNAPSHOT(AUTOMATED) ||
        (days > 0 && source && text_equals(source->instance->newest_backup, snapshot->id)))
        return false;
    days += days > 0 && snapshot->saved_ms != 0;
    return pass->plan->now_ms >= snapshot->created_ms + (uint64_t)days * DB_DAY_MS;
}

static bool is_forgotten(const struct pass *pass, const Database__Backup *backup)
{
    for (size_t i = 0; i < pass->source_count; i++) {
        const Volume__Volume *volume = pass->sources[i].volume;
        const Volume__Job *job = volume ? volume->last_job : NULL;

        if (job && job->plan && !*job->problem &&
            text_in_array(backup->id, job->plan->forget, job->plan->n_forget))
            return true;
    }
    return false;
}

static bool is_being_restored(const struct pass *pass, const Database__Snapshot *snapshot)
{
    for (size_t i = 0; i < pass->source_count; i++) {
        const Database__Backup *restored = pass->sources[i].instance->restored;
        const Database__Recovery *recovery = pass->sources[i].instance->recovery;

        if (restored && (recovery ? text_equals(recovery->source_id, snapshot->instance_id)
                                  : text_equals(restored->id, snapshot->backup->id)))
            return true;
    }
    return false;
}

/* ---- starting a job */

static int list_deleted(const struct pass *pass, json_t *ids)
{
    scope(scan_fini) struct scan scan = scan_all(pass->plan->txn, &db_snapshots.table);
    const Database__Snapshot *snapshot;

    while (json_array_size(ids) < LIMIT_BACKUP_FORGET && scan_next(&scan, &snapshot))
        if (snapshot->is_deleted && *snapshot->backup->id &&
            text_equals(snapshot->backup->repository, pass->next->backup->repository) &&
            !is_being_restored(pass, snapshot))
            json_array_append_new(ids, json_string(snapshot->backup->id));
    return err_up(scan.error);
}

int db_plan_backup_secret(struct db_plan *plan, const char *repository)
{
    scope(text_free) char *password = NULL;
    int r = text_equals(db_secret_of(plan, repository), DB_BACKUP_SECRET)
                ? table_has(plan->txn, &secret_table, key_text(DB_BACKUP_SECRET))
                : 0;

    if (r != TABLE_ABSENT)
        return err_up(r);
    if (plan->count > 0) /* Another instance's step may be the same. */
        return DB_PLANNED;
    r = db_random_password(&password);
    if (r < 0)
        return err_up(r);
    return DB_REQUEST(plan, secrets__create_secret, "{ss ss ss}", "Name", DB_BACKUP_SECRET,
                      "Description", "The password of the repository with DB snapshots",
                      "SecretString", password);
}

/* No archive continues the copy of a deposed primary, so a standby must confirm a later commit. */
static const char *copy_command(const Database__Instance *instance, bool is_continued)
{
    if (!is_continued || !db_is_replicated(instance))
        return DB_SCRIPT_RUN "back_up # ";
    return DB_SCRIPT_RUN
        "back_up; timeout 60 psql $admin -Xq -c 'set default_transaction_read_only = off' "
        "-c \"select pg_logical_emit_message(true, 'rds_archive', '')\" "
        "'dbname=rdsadmin replication=database' # ";
}

static int start_job(struct pass *pass)
{
    const Database__Snapshot *snapshot = pass->next;
    const struct source *source = source_of(pass, snapshot);
    const Database__Instance *instance = source->instance;
    scope(text_free) char *volume = db_volume_name(
        instance, db_is_replicated(instance) ? instance->replication->primary : DB_NO_MEMBER);
    struct db_plan *plan = pass->plan;
    json_auto_t *forget = json_array();
    const bool is_continued = snapshot->archive_since_ms != 0;
    scope(text_free) char *label = is_continued ? db_label_of(snapshot->spec) : NULL;
    scope(text_free) char *repository = NULL;
    int r = db_plan_backup_secret(plan, snapshot->backup->repository);

    if (r == 0)
        r = list_deleted(pass, forget);
    if (r == 0)
        r = db_repository_of(plan, snapshot->backup, &repository);
    if (r == 0)
        r = DB_REQUEST(plan, operator__backup_volume, "{ss ss sb s{ss ss ss+ ss sO si ss* ss*}}",
                       "cluster", instance->cluster, "name", volume, "createRepository", true,
                       "plan", "repository", repository, "secret", db_secret_of(plan, repository),
                       "before", copy_command(instance, is_continued), snapshot->id, "after",
                       DB_SCRIPT_RUN "drop_backup", "forget", forget, "keep", 0, "archive",
                       is_continued ? instance->id : NULL, "label", label);
    if (r < 0)
        return err_up(r);
    plan->steps[plan->count - 1].on_refusal = advance_new(snapshot, "", "");
    return 0;
}

/* ---- all snapshots */

static void visit(struct pass *pass, const Database__Snapshot *snapshot)
{
    const struct source *source = source_of(pass, snapshot);
    ProtobufCMessage *result;

    pass->has_snapshot |= !snapshot->is_deleted;
    if (!db_snapshot_is_pending(snapshot)) {
        if (snapshot->is_deleted ? is_forgotten(pass, snapshot->backup)
                                 : has_expired(pass, snapshot))
            db_plan_add(pass->plan, advance_new(snapshot, "", ""));
        return;
    }
    pass->plan->is_busy = true;
    result = find_result(source, snapshot, pass->plan->now_ms);
    if (result) {
        db_plan_add(pass->plan, result);
    } else if (can_back_up(source) &&
               (!pass->next || snapshot->created_ms < pass->next->created_ms)) {
        db_snapshot_free(pass->next);
        pass->next = (Database__Snapshot *)message_copy(&snapshot->base);
    }
}

/* Without an instance, no job can remove deleted snapshots. Deleting the generated password makes
 * them unreadable instead. */
static int delete_password(struct db_plan *plan)
{
    scope(scan_fini) struct scan scan = scan_all(plan->txn, &db_snapshots.table);
    const Database__Snapshot *snapshot;
    int r = table_has(plan->txn, &secret_table, key_text(DB_BACKUP_SECRET));

    if (r == 0)
        r = DB_REQUEST(plan, secrets__delete_secret, "{ss sb}", "SecretId", DB_BACKUP_SECRET,
                       "ForceDeleteWithoutRecovery", true);
    if (r < 0)
        return err_up(r);
    while (scan_next(&scan, &snapshot))
        if (text_equals(db_secret_of(plan, snapshot->backup->repository), DB_BACKUP_SECRET))
            db_plan_add(plan, advance_new(snapshot, "", ""));
    return err_up(scan.error);
}

/* A job starts only when no other step is due: it would overwrite the last job's result, and be
 * refused while a failover's old copy of the volume exists. */
int db_plan_snapshots(struct db_plan *plan)
{
    scope(pass_fini) struct pass pass = {.plan = plan};
    scope(scan_fini) struct scan scan = scan_all(plan->txn, &db_snapshots.table);
    const Database__Snapshot *snapshot;

    scan.error = read_sources(&pass);
    while (scan_next(&scan, &snapshot))
        visit(&pass, snapshot);
    if (scan.error < 0 || pass.has_job || plan->count > 0)
        return err_up(scan.error);
    if (pass.source_count == 0 && !pass.has_snapshot)
        return err_up(delete_password(plan));
    return pass.next ? err_up(start_job(&pass)) : 0;
}
