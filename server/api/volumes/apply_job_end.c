/* How a job ends: which copy is the volume afterwards. */
#include "server/api/render.h"
#include "server/api/state/apply_internal.h"
#include "server/api/volumes/apply_job.h"
#include "server/api/volumes/apply_pool.h"
#include "server/api/volumes/job.h"
#include "server/api/volumes/standby/apply_standby.h"
#include "server/api/volumes/tables_write.h"

static int end_job(struct apply *a, Volume__Volume *volume)
{
    Volume__Job *job = steal(volume->job);

    job->ended_ms = a->now_ms;
    job_record_free(volume->last_job);
    volume->last_job = job;
    return err_up(volume_put(a, volume));
}

static int end_with_success(struct apply *a, Volume__Volume *volume)
{
    if (volume->job->sets_plan) {
        message_free((ProtobufCMessage *)volume->backup_plan);
        volume->backup_plan = (Operator__VolumeBackupPlan *)message_copy(&volume->job->plan->base);
    }
    return err_up(end_job(a, volume));
}

/* ---- failure */

void volume_count_failed_backup(struct apply *a, Volume__Volume *volume, const char *problem)
{
    text_set(&volume->backup_problem, problem);
    volume->backup_failures++;
    volume->backup_failed_ms = a->now_ms;
}

/* Once INSTALL was ordered, the target may have a directory with the volume's name, now or a moment
 * from now. Its record stays, so that no inventory makes it a usable copy. It is deleted without
 * the operator only if it is certainly the job's own, and its data is certainly elsewhere. */
static int abandon_target(struct apply *a, const struct sites *sites, bool is_from_target)
{
    const Volume__Job *job = sites->volume->job;
    const struct site *source = sites_find(sites, job->source_seq);
    const struct site *target = sites_find(sites, job->target_seq);
    bool is_elsewhere = job->kind == VOLUME__JOB_KIND__JOB_RESTORE || job->from_pool ||
                        (source && source->is_connected && copy_is_usable(source->copy));

    if (target && job->to_pool)
        return err_up(pool_erase(a, job->pool_id));
    if (target && *job->aside_name) /* It stays superseded, whatever an older inventory lacks. */
        return err_up(volume_copy_put(a, target->copy));
    if (!target || target->copy->state != VOLUME__COPY_STATE__COPY_INCOMING)
        return 0;
    if (job->step != VOLUME__STEP__STEP_INSTALL || target->is_removed)
        return err_up(pool_keep_or_delete(a, sites->volume, target->copy));
    target->copy->state = is_elsewhere && !is_from_target ? VOLUME__COPY_STATE__COPY_REMOVING
                                                          : VOLUME__COPY_STATE__COPY_SUPERSEDED;
    return err_up(volume_copy_put(a, target->copy));
}

int job_fail(struct apply *a, Volume__Volume *volume, const struct sites *sites,
             const char *problem, bool is_from_target)
{
    int r = abandon_target(a, sites, is_from_target);

    text_set(&volume->job->problem, problem);
    if (volume->job->kind == VOLUME__JOB_KIND__JOB_MOVE && !apply_is_before(a, LEVEL_STANDBYS))
        volume->resumes |= volume_is_locked(volume);
    if (volume->job->kind == VOLUME__JOB_KIND__JOB_BACKUP)
        volume_count_failed_backup(a, volume, problem);
    return err_up(r < 0 ? r : end_job(a, volume));
}

/* ---- success */

int job_finish_backup(struct apply *a, Volume__Volume *volume)
{
    if (!volume->backup)
        volume->backup = (Volume__Backup *)message_new(&volume__backup__descriptor);
    text_set(&volume->backup->snapshot, volume->job->snapshot);
    volume->backup->time_ms = volume->job->started_ms;
    text_set(&volume->backup_problem, "");
    volume->backup_failures = 0;
    volume->backup_failed_ms = 0;
    return err_up(end_with_success(a, volume));
}

int job_end_unneeded(struct apply *a, Volume__Volume *volume)
{
    return err_up(end_job(a, volume));
}

/* Only a move's source is known to have nothing that the target lacks. A missing copy is superseded
 * too, because its disk may come back. A blank copy stays with its readers. */
static int supersede(struct apply *a, const Volume__Job *job, const struct site *site)
{
    Volume__Copy *copy = site->copy;

    if (site->is_removed || (copy->state == VOLUME__COPY_STATE__COPY_POOLED && !job->to_pool))
        return err_up(volume_copy_delete(a, copy));
    if (copy->state == VOLUME__COPY_STATE__COPY_REMOVING ||
        copy->state == VOLUME__COPY_STATE__COPY_POOLED || (copy_is_blank(copy) && !job->to_pool))
        return 0;
    copy->state = copy->worker_seq == job->source_seq ? VOLUME__COPY_STATE__COPY_REMOVING
                                                      : VOLUME__COPY_STATE__COPY_SUPERSEDED;
    copy->started_empty = false;
    return err_up(volume_copy_put(a, copy));
}

static int switch_to_pool(struct apply *a, Volume__Volume *volume, const struct sites *sites)
{
    int r = pool_replace(a, volume, volume->job->pool_id, true);

    for (size_t i = 0; i < sites->count && r == 0; i++)
        r = supersede(a, volume->job, &sites->items[i]);
    return err_up(r < 0 ? r : end_with_success(a, volume));
}

int job_switch(struct apply *a, Volume__Volume *volume, const struct sites *sites,
               uint64_t size_bytes)
{
    const struct site *newest = sites_newest(sites);
    Volume__Copy *target = sites_find(sites, volume->job->target_seq)->copy;
    int r = standby_follow_switch(a, volume);

    if (r < 0)
        return err_up(r);
    volume->resumes = false;
    if (volume->job->to_pool)
        return err_up(switch_to_pool(a, volume, sites));
    r = pool_replace(a, volume, "", false);
    if (newest && newest->copy != target)
        text_set(&target->service, newest->copy->service);
    for (size_t i = 0; i < sites->count && r == 0; i++)
        if (sites->items[i].copy != target)
            r = supersede(a, volume->job, &sites->items[i]);
    target->state = VOLUME__COPY_STATE__COPY_PRESENT;
    target->used_ms = a->now_ms;
    target->size_bytes = size_bytes;
    target->measured_ms = a->now_ms;
    target->started_empty = false;
    target->writes = newest ? newest->copy->writes : VOLUME__WRITES__WRITES_UNKNOWN;
    target->writes_without_lease = false;
    if (r == 0)
        r = volume_copy_put(a, target);
    return err_up(r < 0 ? r : end_with_success(a, volume));
}
