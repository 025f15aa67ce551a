#include "server/api/volumes/job_draft.h"

#include "proto/limits/volumes.h"
#include "server/api/render.h"
#include "server/api/state/tables.h"
#include "server/api/volumes/backup_plan.h"
#include "server/api/volumes/find.h"
#include "server/api/volumes/job.h"
#include "server/api/volumes/job_checks.h"
#include "server/api/volumes/move_draft.h"
#include "server/api/volumes/pool.h"
#include "server/api/volumes/standby/state_draft.h"
#include "server/migrations/state/agent_version.h"
#include "server/migrations/state/levels.h"
#include "server/model/task/volume_name.h"

void job_draft_refuse(struct job_draft *draft, char *obstacle)
{
    static const char *const actions[] = {"move", "back up", "restore"};

    if (obstacle)
        draft->problem = problem_new(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                                     "cannot %s volume \"%.128s\": %s", actions[draft->job->kind],
                                     draft->volume->name, obstacle);
    free(obstacle);
}

/* ---- the parts of a draft; each does nothing once it is refused */

void job_draft_add_job(struct job_draft *draft, Volume__JobKind kind, Volume__Step step)
{
    const Volume__Job *other = draft->volume ? draft->volume->job : NULL;

    draft->job = (Volume__Job *)message_new(&volume__job__descriptor);
    draft->job->kind = kind;
    draft->job->step = step;
    draft->job->from_pool = volume_is_pooled(draft->volume);
    if (other)
        draft->problem = problem_new(COMMAND__ERROR_CODE__ERROR_RESOURCE_IN_USE,
                                     "volume \"%.128s\" has a %s in progress: wait for it, or run "
                                     "`cais volumes cancel`",
                                     draft->volume->name, job_kind_name(other->kind));
}

static int add_plan(struct txn *txn, struct job_draft *draft,
                    const Operator__VolumeBackupPlan *changes)
{
    char *obstacle = NULL;
    int r;

    if (draft->problem)
        return 0;
    draft->job->plan = backup_plan_merge(draft->volume->backup_plan, changes);
    r = backup_plan_check(txn, draft->job->plan, &obstacle);
    job_draft_refuse(draft, obstacle);
    return err_up(r);
}

static uint64_t first_with_data(const struct sites *sites)
{
    for (size_t i = 0; i < sites->count; i++)
        if (copy_has_data(sites->items[i].copy))
            return sites->items[i].copy->worker_seq;
    return 0;
}

/* Read the sites, and add the job's source. The limit bounds the work of every later step. */
static int add_sites(struct txn *txn, struct job_draft *draft, struct sites *out)
{
    size_t count = 0;
    int r = draft->problem
                ? 0
                : table_count(txn, &volume_copy_table, key_number(draft->volume->seq), &count);

    if (count > LIMIT_JOB_COPIES)
        job_draft_refuse(draft,
                         mem_format("%zu workers have a copy, and at most %u may: delete some with "
                                    "`cais volumes remove --worker`",
                                    count, LIMIT_JOB_COPIES));
    if (r == 0 && !draft->problem)
        r = sites_read(txn, draft->volume, out);
    if (r < 0 || draft->problem)
        return err_up(r);
    if (draft->job->kind != VOLUME__JOB_KIND__JOB_RESTORE)
        draft->job->source_seq = first_with_data(out);
    job_draft_refuse(draft, job_volume_obstacle(draft->job, out));
    return 0;
}

int job_draft_add_target(struct txn *txn, struct job_draft *draft, const char *worker,
                         const struct job_fit *fit)
{
    scope(sites_fini) struct sites sites = {0};
    char *obstacle = NULL;
    int r = add_sites(txn, draft, &sites);

    if (r == 0 && !draft->problem)
        r = job_target_find(txn, &sites, draft->job, worker, fit, &draft->job->target_seq,
                            &obstacle);
    job_draft_refuse(draft, obstacle);
    return err_up(r);
}

void job_draft_add_companion(struct job_draft *draft, struct job_draft *other)
{
    if (other->problem) {
        draft->problem = steal(other->problem);
        return;
    }
    draft->companions =
        mem_grow(draft->companions, draft->companion_count, sizeof *draft->companions);
    draft->companions[draft->companion_count++] =
        (struct job_draft){.volume = steal(other->volume), .job = steal(other->job)};
}

/* Choose the worker that reads or writes the pool. */
static int add_pool_worker(struct txn *txn, struct job_draft *draft, const struct sites *sites,
                           uint64_t *out_seq)
{
    char *obstacle = NULL;
    int r = draft->problem ? 0 : pool_choose_worker(txn, sites, out_seq, &obstacle);

    job_draft_refuse(draft, obstacle);
    return err_up(r);
}

/* A move writes the pool from the worker that has the copy, and a restore from any. */
static int add_pool_target(struct txn *txn, struct job_draft *draft)
{
    scope(sites_fini) struct sites sites = {0};
    Volume__Job *job = draft->job;
    int r;

    job->to_pool = true;
    r = add_sites(txn, draft, &sites);
    if (r < 0 || draft->problem)
        return err_up(r);
    if (job->kind == VOLUME__JOB_KIND__JOB_RESTORE)
        return err_up(add_pool_worker(txn, draft, &sites, &job->target_seq));
    job->target_seq = job->source_seq;
    job_draft_refuse(draft, pool_worker_obstacle(sites_find(&sites, job->source_seq)->worker));
    return 0;
}

/* Choose the task for the plan's commands: the oldest running one, and a writer if there is one.
 * Without the commands, the backup of a volume that is in use might not be consistent. */
static void add_task(struct job_draft *draft, const struct sites *sites)
{
    const struct site *source = sites_find(sites, draft->job->source_seq);
    const struct volume_user *user = NULL, *best = NULL;
    const Operator__VolumeBackupPlan *plan = draft->job->plan;

    while (source && (user = site_user(sites, source, user)))
        if (user->serves && (!best || (user->is_written && !best->is_written)))
            best = user;
    user = draft->job->from_pool ? job_blocking_user(sites) : site_user(sites, source, NULL);
    if (best)
        draft->job->task_id = mem_string(best->task_id);
    else if (user && (plan->before || plan->after))
        job_draft_refuse(draft,
                         mem_format("its commands cannot run in task %s, which is starting or "
                                    "stopping: try again when a task is RUNNING",
                                    user->task_id));
}

/* An older agent would ignore the plan's archive. */
static int check_archiver(struct txn *txn, struct job_draft *draft)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    int r = draft->problem || !draft->job->plan->archive
                ? 0
                : table_worker(txn, job_actor(draft->job), &worker);

    if (worker && !agent_archives(worker->version))
        job_draft_refuse(
            draft, mem_format("the agent of worker \"%s\" does not know archives: upgrade it to "
                              "release " AGENT_ARCHIVE_RELEASE " or later",
                              worker->name));
    return r < 0 ? err_up(r) : 0;
}

/* ---- requests */

/* Replace the draft's problem, which is that the volume is unknown, with a new volume. */
static int add_new_volume(struct txn *txn, const char *volume, const char *cluster_name,
                          struct job_draft *draft)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    const char *name = cluster_name && *cluster_name ? cluster_name : "default";
    int r = table_cluster_by_name(txn, name, &cluster);

    if (r < 0)
        return err_up(r);
    problem_free(steal(draft->problem));
    if (!cluster || cluster->status != STATE__CLUSTER_STATUS__CLUSTER_ACTIVE) {
        draft->problem =
            problem_new(COMMAND__ERROR_CODE__ERROR_CLUSTER_NOT_FOUND,
                        "there is no cluster \"%.64s\": name one with --cluster", name);
        return 0;
    }
    draft->volume = (Volume__Volume *)message_new(&volume__volume__descriptor);
    draft->volume->cluster_seq = cluster->seq;
    draft->volume->name = mem_string(volume);
    return 0;
}

/* Get whether any worker has, or had, a directory that is not being deleted. */
static int has_data(struct txn *txn, const Volume__Volume *volume, bool *out)
{
    scope(scan_fini) struct scan scan =
        scan_prefix(txn, &volume_copy_table, key_number(volume->seq));
    const Volume__Copy *copy;

    *out = false;
    while (!*out && scan_next(&scan, &copy))
        *out = copy->state != VOLUME__COPY_STATE__COPY_REMOVING;
    return err_up(scan.error);
}

static int draft_move_to_pool(struct txn *txn, bool may_create, struct job_draft *draft)
{
    bool exists = true;
    int r = may_create ? has_data(txn, draft->volume, &exists) : 0;

    if (r < 0 || draft->problem)
        return err_up(r);
    job_draft_refuse(draft, draft->job->from_pool ? mem_string("it is already in the pool")
                                                  : pool_name_obstacle(draft->volume->name));
    if (exists)
        return err_up(add_pool_target(txn, draft));
    draft->creates = true;
    draft->job->to_pool = true;
    return err_up(add_pool_worker(txn, draft, &(struct sites){.volume = draft->volume},
                                  &draft->job->target_seq));
}

int job_draft_move(struct txn *txn, const Operator__MoveVolumeRequest *request,
                   const struct job_fit *fit, struct job_draft *out)
{
    int r = volume_find(txn, request->name, request->cluster, &out->volume, &out->problem);
    bool may_create = request->to_pool && request->create, is_local;

    if (r == TABLE_ABSENT && may_create && volume_name_is_valid(request->name))
        r = add_new_volume(txn, request->name, request->cluster, out);
    if (r < 0 || out->problem)
        return r < 0 ? err_up(r) : 0;
    r = state_draft_move(txn, request, fit, out);
    if (r < 0 || out->job)
        return err_up(r < 0 ? r : move_draft_add_others(txn, out));
    is_local = request->to_pool || volume_is_pooled(out->volume);
    job_draft_add_job(out, VOLUME__JOB_KIND__JOB_MOVE,
                      is_local ? VOLUME__STEP__STEP_COPY : VOLUME__STEP__STEP_LISTEN);
    if (request->to_pool)
        return err_up(draft_move_to_pool(txn, may_create, out));
    r = job_draft_add_target(txn, out, request->worker, fit);
    if (is_local)
        out->job->source_seq = out->job->target_seq;
    return err_up(r < 0 ? r : move_draft_add_others(txn, out));
}

static int draft_backup(struct txn *txn, const Operator__VolumeBackupPlan *changes,
                        struct job_draft *draft)
{
    scope(sites_fini) struct sites sites = {0};
    int r;

    job_draft_add_job(draft, VOLUME__JOB_KIND__JOB_BACKUP, VOLUME__STEP__STEP_COPY);
    draft->job->sets_plan = changes != NULL;
    r = add_plan(txn, draft, changes);
    if (r == 0)
        r = add_sites(txn, draft, &sites);
    if (r == 0 && draft->job->from_pool)
        r = add_pool_worker(txn, draft, &sites, &draft->job->source_seq);
    if (r == 0 && !draft->problem)
        add_task(draft, &sites);
    return err_up(r < 0 ? r : check_archiver(txn, draft));
}

int job_draft_backup(struct txn *txn, const Operator__BackupVolumeRequest *request,
                     struct job_draft *out)
{
    int r = volume_find(txn, request->name, request->cluster, &out->volume, &out->problem);

    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    r = draft_backup(txn, request->plan, out);
    out->job->creates_repository = request->create_repository;
    return err_up(r);
}

int job_draft_scheduled(struct txn *txn, const Volume__Volume *volume, struct job_draft *out)
{
    out->volume = (Volume__Volume *)message_copy(&volume->base);
    return err_up(draft_backup(txn, NULL, out));
}

int job_draft_restore(struct txn *txn, const Operator__RestoreVolumeRequest *request,
                      const struct job_fit *fit, struct job_draft *out)
{
    scope(settings_record_free) State__Settings *settings = NULL;
    int r = volume_find(txn, request->name, request->cluster, &out->volume, &out->problem);

    if (r == TABLE_ABSENT && (request->plan || request->has_time) &&
        volume_name_is_valid(request->name))
        r = add_new_volume(txn, request->name, request->cluster, out);
    if (r < 0 || out->problem)
        return r < 0 ? err_up(r) : 0;
    r = table_settings(txn, &settings);
    if (r >= 0)
        r = state_draft_restore(txn, request, fit, out);
    if (r < 0 || out->job)
        return err_up(r);
    job_draft_add_job(out, VOLUME__JOB_KIND__JOB_RESTORE, VOLUME__STEP__STEP_COPY);
    out->job->replaces = request->replace;
    out->job->needs_fence =
        !request->gone && settings && !settings_are_before(settings, LEVEL_ONE_WRITER);
    out->job->if_missing = request->if_missing && out->job->from_pool;
    out->job->sets_plan = !out->volume->backup_plan;
    out->job->snapshot = mem_string(request->snapshot ? request->snapshot : "");
    r = add_plan(txn, out, request->plan);
    if (r == 0 && out->job->from_pool && !(request->worker && *request->worker))
        r = add_pool_target(txn, out);
    else if (r == 0)
        r = job_draft_add_target(txn, out, request->worker, fit);
    return err_up(r < 0 ? r : check_archiver(txn, out));
}

void job_draft_fini(struct job_draft *draft)
{
    for (size_t i = 0; i < draft->companion_count; i++) {
        volume_record_free(draft->companions[i].volume);
        job_record_free(draft->companions[i].job);
    }
    free(draft->companions);
    volume_record_free(draft->volume);
    job_record_free(draft->job);
    problem_free(draft->problem);
    *draft = (struct job_draft){0};
}
