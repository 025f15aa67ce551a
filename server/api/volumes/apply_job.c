/* MoveVolume, BackupVolume, RestoreVolume, CancelVolumeJob, and the controller's Advance. */
#include "server/api/volumes/apply_job.h"

#include "server/api/render.h"
#include "server/api/state/apply_internal.h"
#include "server/api/volumes/apply.h"
#include "server/api/volumes/apply_pool.h"
#include "server/api/volumes/backup_plan.h"
#include "server/api/volumes/find.h"
#include "server/api/volumes/job.h"
#include "server/api/volumes/job_checks.h"
#include "server/api/volumes/job_draft.h"
#include "server/api/volumes/tables_write.h"
#include "server/model/task/volume_name.h"

#define refuse_invalid(a, ...)                                                                     \
    apply_refuse((a), COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, __VA_ARGS__)

/* The responses of all four operations number their fields alike. `draft` may be NULL. */
static int answer_with_job(struct apply *a, const Volume__Job *job, const struct job_draft *draft)
{
    scope(message_free) ProtobufCMessage *message =
        message_new(&operator__move_volume_response__descriptor);
    Operator__MoveVolumeResponse *response = (Operator__MoveVolumeResponse *)message;
    int r = volume_job_render(a->txn, job, &response->job);

    if (r < 0)
        return err_up(r);
    for (size_t i = 0; draft && i < draft->companion_count; i++)
        ADD(response, companions, mem_string(draft->companions[i].volume->name));
    apply_answer(a, message);
    return 0;
}

static int find_volume(struct apply *a, const char *name, const char *cluster, Volume__Volume **out)
{
    int r = volume_find(a->txn, name, cluster, out, &a->result->problem);

    return r > 0 ? APPLY_REFUSED : err_up(r);
}

/* ---- starting a job */

/* A restore keeps the record that its target already has: that copy is replaced in place. So is a
 * blank one in a move. The record of a superseded copy stays too, so that it outlasts a job that
 * fails. */
static int add_incoming_copy(struct apply *a, const Volume__Volume *volume)
{
    Volume__Job *job = volume->job;
    scope(copy_record_free) Volume__Copy *old = NULL;
    Volume__Copy copy = VOLUME__COPY__INIT;
    int r = table_get(a->txn, &volume_copy_table, key_numbers(volume->seq, job->target_seq), &old);

    if (old && old->state == VOLUME__COPY_STATE__COPY_SUPERSEDED && job->from_state &&
        !job_is_return(job))
        message_set_text(&job->aside_name, volume_name_aside(volume->name, a->index));
    if (r < 0 || (old && (job->kind != VOLUME__JOB_KIND__JOB_MOVE || *job->aside_name ||
                          copy_is_blank(old))))
        return err_up(r);
    copy.volume_seq = volume->seq;
    copy.worker_seq = job->target_seq;
    copy.state = VOLUME__COPY_STATE__COPY_INCOMING;
    copy.created_ms = a->now_ms;
    return err_up(volume_copy_put(a, &copy));
}

/* The job's worker finds its orders through its record of a copy. */
static int add_pool_party(struct apply *a, const Volume__Volume *volume)
{
    scope(copy_record_free) Volume__Copy *copy = NULL;
    Volume__Job *job = volume->job;
    int r = pool_attach(a, volume, job_actor(job), &copy);

    if (r < 0)
        return err_up(r);
    if (job->to_pool)
        job->pool_id = pool_new_id(a);
    else if (job->target_seq != 0)
        copy->state = VOLUME__COPY_STATE__COPY_INCOMING;
    return err_up(volume_copy_put(a, copy));
}

/* The first task creates the directory. */
static int create_in_pool(struct apply *a, Volume__Volume *volume)
{
    message_set_text(&volume->pool_id, pool_new_id(a));
    return err_up(volume_put(a, volume));
}

static int add_job(struct apply *a, const struct job_draft *draft, uint64_t position)
{
    scope(volume_record_free) Volume__Volume *volume = NULL;
    int r = volume_get_or_add(a, draft->volume->cluster_seq, draft->volume->name, &volume);

    if (r < 0)
        return err_up(r);
    if (draft->creates)
        return err_up(create_in_pool(a, volume));
    draft->job->id = position << JOB_INDEX_BITS | a->index;
    draft->job->started_ms = draft->job->step_ms = a->now_ms;
    volume->job = (Volume__Job *)message_copy(&draft->job->base);
    if (volume->job->kind == VOLUME__JOB_KIND__JOB_BACKUP)
        volume->backup_tried_ms = a->now_ms;
    if (volume->job->from_pool || volume->job->to_pool)
        r = add_pool_party(a, volume);
    else if (volume->job->kind != VOLUME__JOB_KIND__JOB_BACKUP)
        r = add_incoming_copy(a, volume);
    if (r == 0)
        r = volume_put(a, volume);
    return err_up(r < 0 ? r : job_leave_stop(a, volume));
}

static int start_job(struct apply *a, struct job_draft *draft)
{
    int r;

    if (draft->problem) {
        a->result->problem = steal(draft->problem);
        return APPLY_REFUSED;
    }
    r = add_job(a, draft, 0);
    for (size_t i = 0; i < draft->companion_count && r == 0; i++)
        r = add_job(a, &draft->companions[i], i + 1);
    return err_up(r < 0 || draft->creates ? r : answer_with_job(a, draft->job, draft));
}

int apply_move_volume(struct apply *a, const void *message)
{
    scope(job_draft_fini) struct job_draft draft = {0};
    int r = job_draft_move(a->txn, message, NULL, &draft);

    return out_up(r < 0 ? r : start_job(a, &draft));
}

int apply_restore_volume(struct apply *a, const void *message)
{
    scope(job_draft_fini) struct job_draft draft = {0};
    int r = job_draft_restore(a->txn, message, NULL, &draft);

    return out_up(r < 0 ? r : start_job(a, &draft));
}

/* ---- backups */

/* Takes ownership of `plan`, which may be NULL. Failures under the old plan no longer count. */
static int replace_plan(struct apply *a, Volume__Volume *volume, Operator__VolumeBackupPlan *plan)
{
    int r;

    message_free((ProtobufCMessage *)volume->backup_plan);
    volume->backup_plan = plan;
    if (volume->job)
        volume->job->sets_plan = false;
    if (volume->backup_failures > 0) {
        volume->backup_failures = 0;
        volume->backup_tried_ms = volume->backup ? volume->backup->time_ms : 0;
    }
    if (!plan)
        text_set(&volume->backup_problem, "");
    r = volume_put(a, volume);
    return err_up(r < 0 ? r : volume_tidy(a, volume->seq));
}

static int change_plan(struct apply *a, const Operator__BackupVolumeRequest *request)
{
    scope(volume_record_free) Volume__Volume *volume = NULL;
    scope(text_free) char *obstacle = NULL;
    Operator__VolumeBackupPlan *plan;
    int r = find_volume(a, request->name, request->cluster, &volume);

    if (r != 0)
        return out_up(r);
    if (request->plan && request->plan->repository && !*request->plan->repository)
        return err_up(replace_plan(a, volume, NULL));
    plan = backup_plan_merge(volume->backup_plan, request->plan);
    r = backup_plan_check(a->txn, plan, &obstacle);
    if (r == 0 && !obstacle)
        return err_up(replace_plan(a, volume, plan));
    message_free(&plan->base);
    if (r < 0)
        return err_up(r);
    return refuse_invalid(a, "cannot change the backup plan of volume \"%.128s\": %s", volume->name,
                          obstacle);
}

int apply_backup_volume(struct apply *a, const void *message)
{
    const Operator__BackupVolumeRequest *request = message;
    scope(job_draft_fini) struct job_draft draft = {0};
    int r;

    if (request->plan_only)
        return out_up(change_plan(a, request));
    r = job_draft_backup(a->txn, request, &draft);
    return out_up(r < 0 ? r : start_job(a, &draft));
}

/* `problem` is why the leader could not draft it, or "". */
static int start_scheduled(struct apply *a, Volume__Volume *volume, const char *problem)
{
    scope(job_draft_fini) struct job_draft draft = {0};
    int r;

    if (!backup_is_due(volume, a->now_ms))
        return refuse_invalid(a, "no backup is due");
    if (*problem) {
        volume->backup_tried_ms = a->now_ms;
        volume_count_failed_backup(a, volume, problem);
        return err_up(volume_put(a, volume));
    }
    r = job_draft_scheduled(a->txn, volume, &draft);
    return out_up(r < 0 ? r : start_job(a, &draft));
}

/* ---- ending a job */

static int abort_job(struct apply *a, Volume__Volume *volume, const char *problem)
{
    scope(sites_fini) struct sites sites = {0};
    int r = sites_read(a->txn, volume, &sites);

    if (r < 0)
        return err_up(r);
    if (job_awaits_outcome(&sites))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_RESOURCE_IN_USE,
                            "worker \"%.64s\" may already have replaced the data of volume "
                            "\"%.128s\": wait for its report, or run `cais workers remove` if it "
                            "is gone for good",
                            site_name(sites_find(&sites, volume->job->target_seq)), volume->name);
    return err_up(job_fail(a, volume, &sites, problem, false));
}

int apply_cancel_volume_job(struct apply *a, const void *message)
{
    const Operator__CancelVolumeJobRequest *request = message;
    scope(volume_record_free) Volume__Volume *volume = NULL;
    int r = find_volume(a, request->name, request->cluster, &volume);

    if (r != 0)
        return out_up(r);
    if (!volume->job)
        return refuse_invalid(a, "volume \"%.128s\" has no move, backup or restore in progress",
                              volume->name);
    r = abort_job(a, volume, "it was cancelled");
    return out_up(r != 0 ? r : answer_with_job(a, volume->last_job, NULL));
}

int apply_advance_volume(struct apply *a, const void *message)
{
    const Volume__Advance *advance = message;
    scope(volume_record_free) Volume__Volume *volume = NULL;
    int r = table_get(a->txn, &volume_table, key_number(advance->volume_seq), &volume);

    if (r != 0)
        return r > 0 ? refuse_invalid(a, "there is no such volume") : err_up(r);
    text_cut(advance->problem, TEXT_REASON_BYTES);
    if (advance->job_id == 0)
        return out_up(start_scheduled(a, volume, advance->problem));
    if (!volume->job || volume->job->id != advance->job_id || volume->job->step != advance->step ||
        !*advance->problem)
        return refuse_invalid(a, "the job has moved on");
    return out_up(abort_job(a, volume, advance->problem));
}
