/* Takes a job from one step to the next (volume.Step). */
#include "proto/limits/volumes.h"
#include "server/api/render.h"
#include "server/api/state/apply_internal.h"
#include "server/api/volumes/apply_job.h"
#include "server/api/volumes/job.h"
#include "server/api/volumes/job_checks.h"
#include "server/api/volumes/tables_write.h"

static Volume__Step next_step(const Volume__Job *job)
{
    if (job->step == VOLUME__STEP__STEP_STOP && job->kind == VOLUME__JOB_KIND__JOB_RESTORE)
        return VOLUME__STEP__STEP_INSTALL;
    return (Volume__Step)(job->step + 1);
}

/* Leave the current step, which is before INSTALL, and also STOP if no task uses the volume. The
 * workers are checked first: a task also becomes STOPPED when its worker is lost, and may still be
 * writing then. */
static int advance(struct apply *a, Volume__Volume *volume, const struct sites *sites)
{
    scope(text_free) char *obstacle = job_obstacle(sites);
    Volume__Job *job = volume->job;

    if (obstacle)
        return err_up(job_fail(a, volume, sites, obstacle, false));
    job->step = next_step(job);
    if (job->step == VOLUME__STEP__STEP_STOP && !job_blocking_user(sites))
        job->step = next_step(job);
    job->step_ms = a->now_ms;
    return err_up(volume_put(a, volume));
}

/* ---- workers' results */

/* Before INSTALL, either worker may fail the job at any time, as when the target's disk fills while
 * the source copies. */
static bool is_expected(const Volume__Job *job, uint64_t worker_seq,
                        const Volume__StepResult *result)
{
    if (!job_involves(job, worker_seq) || job->id != result->job_id)
        return false;
    if (*result->problem && job->step != VOLUME__STEP__STEP_INSTALL)
        return true;
    return result->step == job->step && worker_seq == job_actor(job);
}

/* Return why the step has failed, or NULL. */
static const char *problem_of(const Volume__Job *job, const Volume__StepResult *result)
{
    if (*result->problem)
        return result->problem;
    if (job->step == VOLUME__STEP__STEP_LISTEN && (result->port == 0 || result->port > UINT16_MAX))
        return "it reported no valid port";
    if (job->kind == VOLUME__JOB_KIND__JOB_BACKUP && !*result->snapshot)
        return "it reported no snapshot";
    if (job->from_state && (result->state_ms == 0 || result->state_ms > INT64_MAX))
        return "it reported no valid state";
    if (job->if_missing && job->step == VOLUME__STEP__STEP_COPY && *result->snapshot &&
        !result->was_missing)
        return "its agent cannot check whether the pool has the volume: upgrade it";
    return NULL;
}

static int complete_step(struct apply *a, Volume__Volume *volume, const struct sites *sites,
                         const Volume__StepResult *result)
{
    Volume__Job *job = volume->job;

    if (job->from_state && job->step != VOLUME__STEP__STEP_COPY)
        job->state_ms = result->state_ms;
    if (job->step == VOLUME__STEP__STEP_INSTALL)
        return err_up(job_switch(a, volume, sites, result->size_bytes));
    if (job->if_missing && !result->was_missing)
        return err_up(job_end_unneeded(a, volume));
    if (job->step == VOLUME__STEP__STEP_LISTEN)
        job->port = result->port;
    if (job->kind != VOLUME__JOB_KIND__JOB_MOVE && *result->snapshot)
        text_set(&job->snapshot, result->snapshot);
    if (job->kind == VOLUME__JOB_KIND__JOB_RESTORE && result->snapshot_ms <= INT64_MAX)
        job->snapshot_ms = result->snapshot_ms;
    text_set(&job->label, result->label);
    if (job->kind == VOLUME__JOB_KIND__JOB_BACKUP)
        return err_up(job_finish_backup(a, volume));
    return err_up(advance(a, volume, sites));
}

static int apply_result(struct apply *a, Volume__Volume *volume, uint64_t worker_seq,
                        const Volume__StepResult *result)
{
    scope(sites_fini) struct sites sites = {0};
    scope(text_free) char *text = NULL;
    const char *problem = problem_of(volume->job, result);
    const struct site *site;
    int r = sites_read(a->txn, volume, &sites);

    site = sites_find(&sites, worker_seq);
    if (r < 0 || !site)
        return err_up(r);
    if (!problem)
        return err_up(complete_step(a, volume, &sites, result));
    text = mem_format("on worker \"%s\": %s", site_name(site), problem);
    return err_up(job_fail(a, volume, &sites, text, worker_seq == volume->job->target_seq));
}

int job_apply_result(struct apply *a, uint64_t worker_seq, Volume__StepResult *result)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(volume_record_free) Volume__Volume *volume = NULL;
    int r = table_worker(a->txn, worker_seq, &worker);

    if (r == 0)
        r = table_volume_by_name(a->txn, worker->cluster_seq, result->volume, &volume);
    if (r != 0 || !is_expected(volume->job, worker_seq, result))
        return r < 0 ? err_up(r) : 0;
    text_cut(result->problem, TEXT_REASON_BYTES);
    text_cut(result->snapshot, LIMIT_SNAPSHOT_CHARS);
    text_cut(result->label, LIMIT_ARCHIVE_LABEL_CHARS);
    return err_up(apply_result(a, volume, worker_seq, result));
}

/* ---- tasks that have started or stopped */

int job_leave_stop(struct apply *a, Volume__Volume *volume)
{
    scope(sites_fini) struct sites sites = {0};
    int r;

    if (!volume->job || volume->job->step != VOLUME__STEP__STEP_STOP)
        return 0;
    r = sites_read(a->txn, volume, &sites);
    if (r < 0 || job_blocking_user(&sites))
        return err_up(r);
    return err_up(advance(a, volume, &sites));
}

typedef int use_visitor(struct apply *a, const State__Task *task, const struct volume_user *use);

/* A writer without a lease that becomes STOPPED on a lost worker may run until that returns. */
static int note_if_stray(struct apply *a, const State__Task *task, const struct volume_user *use)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(volume_record_free) Volume__Volume *volume = NULL;
    scope(copy_record_free) Volume__Copy *copy = NULL;
    int r;

    if (use->state != STATE__TASK_STATE__TASK_STOPPED || !use->is_written || use->lease_ms != 0)
        return 0;
    r = table_worker(a->txn, task->worker_seq, &worker);
    if (r == 0 && worker->silent_ms != 0)
        r = table_volume_by_name(a->txn, task->cluster_seq, use->volume, &volume);
    if (volume)
        r = table_get(a->txn, &volume_copy_table, key_numbers(volume->seq, worker->seq), &copy);
    if (!copy)
        return r < 0 ? err_up(r) : 0;
    copy->stray_ms = worker->silent_ms;
    return err_up(volume_copy_put(a, copy));
}

/* No inventory reports the pool, so only a task's start shows that the copy there exists. */
static int follow_use(struct apply *a, const State__Task *task, const struct volume_user *use)
{
    scope(volume_record_free) Volume__Volume *volume = NULL;
    int r = table_volume_by_name(a->txn, task->cluster_seq, use->volume, &volume);

    if (r == 0 && volume_is_pooled(volume) && !volume->pool_is_filled && use->has_started) {
        volume->pool_is_filled = true;
        r = volume_put(a, volume);
    }
    if (r == 0 && volume->resumes && use->serves) {
        volume->resumes = false;
        r = volume_put(a, volume);
    }
    if (r == 0 && use->state == STATE__TASK_STATE__TASK_STOPPED)
        r = job_leave_stop(a, volume);
    return r < 0 ? err_up(r) : 0;
}

static int note_volume(void *context, struct txn *txn, uint64_t volume_seq)
{
    (void)txn, (void)volume_seq;
    *(bool *)context = true;
    return WALK_STOP;
}

static int follow_task(struct apply *a, uint64_t task_seq, uint64_t worker_seq, use_visitor *visit)
{
    scope(task_record_free) State__Task *task = NULL;
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    scope(volume_users_fini) struct volume_users uses = {0};
    bool has_volumes = false;
    int r = table_volumes_of_worker(a->txn, worker_seq, note_volume, &has_volumes);

    if (r < 0 || !has_volumes)
        return err_up(r);
    r = table_task(a->txn, task_seq, &task);
    if (r == 0)
        r = table_task_status(a->txn, task_seq, &status);
    if (r == 0)
        r = volume_users_of_task(a->txn, task, status, &uses);
    for (size_t i = 0; i < uses.count && r == 0; i++)
        r = visit(a, task, &uses.items[i]);
    return r < 0 ? err_up(r) : 0;
}

static int follow_tasks(struct apply *a, use_visitor *visit)
{
    int r = 0;

    for (size_t i = 0; i < a->changes.count && r == 0; i++) {
        const struct change *change = &a->changes.items[i]; /* follow_task() may move it. */

        if (change->kind == CHANGE_TASK && (change->task.state == STATE__TASK_STATE__TASK_RUNNING ||
                                            change->task.state == STATE__TASK_STATE__TASK_STOPPED))
            r = follow_task(a, change->seq, change->task.worker_seq, visit);
    }
    return err_up(r);
}

/* One command may give up several tasks, so all strays are noted before any job advances. */
int jobs_follow_tasks(struct apply *a)
{
    size_t copies = 0;
    int r = txn_count(a->txn, TABLE_VOLUME_OF_WORKER, &copies);

    if (r == 0 && copies > 0 && !apply_is_before(a, LEVEL_ONE_WRITER))
        r = follow_tasks(a, note_if_stray);
    return err_up(r == 0 && copies > 0 ? follow_tasks(a, follow_use) : r);
}
