#include "server/api/volumes/job_checks.h"

#include "server/api/volumes/pool.h"
#include "server/base/mem.h"
#include "server/migrations/state/agent_version.h"

char *job_worker_obstacle(const State__Worker *worker, bool is_connected)
{
    if (!worker)
        return mem_string("its worker was removed");
    if (worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE)
        return mem_format("worker \"%s\" was removed", worker->name);
    if (!is_connected)
        return mem_format("worker \"%s\" is not connected: try again when it is back",
                          worker->name);
    if (!agent_is_stateful(worker->version))
        return mem_format("the agent of worker \"%s\" cannot copy volumes: upgrade it to "
                          "release " AGENT_STATEFUL_RELEASE " or later",
                          worker->name);
    return NULL;
}

char *job_target_obstacle(const State__Worker *worker, bool is_connected)
{
    char *obstacle = job_worker_obstacle(worker, is_connected);

    if (obstacle || worker->status == STATE__WORKER_STATUS__WORKER_ACTIVE)
        return obstacle;
    return mem_format("worker \"%s\" is draining: choose another, or run `cais workers activate`",
                      worker->name);
}

/* ---- copies and users */

/* The job has no worker yet while it is being drafted. */
static char *pool_source_obstacle(const Volume__Job *job, const struct sites *sites)
{
    const struct site *source = sites_find(sites, job->source_seq);
    char *obstacle = source ? job_worker_obstacle(source->worker, source->is_connected) : NULL;

    if (!obstacle && !sites->volume->pool_is_filled)
        return mem_string("it has no data yet, because no task has started with it");
    return obstacle || job->kind != VOLUME__JOB_KIND__JOB_MOVE ? obstacle
                                                               : pool_writer_obstacle(sites);
}

/* With a second copy, nothing shows which one has the data that matters. */
static char *source_obstacle(const Volume__Job *job, const struct sites *sites)
{
    const struct site *source = sites_find(sites, job->source_seq);

    if (!source || !copy_is_usable(source->copy))
        return mem_string("no worker has its data: see `cais volumes show`, or restore a backup");
    for (size_t i = 0; i < sites->count; i++)
        if (&sites->items[i] != source && copy_has_data(sites->items[i].copy))
            return mem_format(
                "workers \"%s\" and \"%s\" both have a copy: check them with `cais "
                "volumes show`, and delete an unwanted one with `cais volumes remove`",
                site_name(source), site_name(&sites->items[i]));
    return job_worker_obstacle(source->worker, source->is_connected);
}

/* A failover keeps what tasks wrote to a copy that started empty, so that is no obstacle to it. */
static char *replacement_obstacle(const Volume__Job *job, const struct sites *sites)
{
    if (sites->volume->pool_is_filled)
        return mem_string("the pool has a copy, which may be newer than the backup: pass --replace "
                          "to delete that copy and restore anyway");
    for (size_t i = 0; i < sites->count; i++)
        if (sites->items[i].is_connected && copy_has_data(sites->items[i].copy) &&
            !(job->from_state && sites->items[i].copy->started_empty))
            return mem_format("worker \"%s\" is connected and has a copy, which may be newer than "
                              "the backup: pass --replace to restore anyway",
                              site_name(&sites->items[i]));
    return NULL;
}

/* A worker that is only cut off keeps its tasks running, and the managers cannot tell it from a
 * dead one. */
static char *fence_obstacle(const struct sites *sites)
{
    for (size_t i = 0; i < sites->count; i++)
        if (site_may_still_write(sites, &sites->items[i]))
            return mem_format("worker \"%s\" may only be cut off, and still run a task that writes "
                              "to it: switch that machine off, and confirm that with --gone",
                              site_name(&sites->items[i]));
    return NULL;
}

/* Nothing would start a standalone task again. After STEP_STOP no task may be left. */
static char *user_obstacle(const Volume__Job *job, const struct sites *sites)
{
    for (size_t i = 0; i < sites->count; i++) {
        const struct volume_user *user = NULL;

        while ((user = site_user(sites, &sites->items[i], user)))
            if (job->step > VOLUME__STEP__STEP_STOP || (!user->service_seq && user->is_wanted))
                return mem_format("%stask %s uses it on worker \"%s\": stop that task first",
                                  user->service_seq ? "" : "the standalone ", user->task_id,
                                  site_name(&sites->items[i]));
    }
    return NULL;
}

char *job_volume_obstacle(const Volume__Job *job, const struct sites *sites)
{
    char *obstacle = NULL;

    if (job->if_missing) /* It stops no task unless the volume is gone. */
        return job->step == VOLUME__STEP__STEP_COPY ? NULL : user_obstacle(job, sites);
    if (job->kind != VOLUME__JOB_KIND__JOB_RESTORE)
        obstacle = job->from_pool ? pool_source_obstacle(job, sites) : source_obstacle(job, sites);
    else if (!job->replaces)
        obstacle = replacement_obstacle(job, sites);
    if (!obstacle && job->needs_fence)
        obstacle = fence_obstacle(sites);
    if (!obstacle && job->to_pool)
        obstacle = pool_limit_obstacle(sites);
    if (obstacle || job->kind == VOLUME__JOB_KIND__JOB_BACKUP)
        return obstacle;
    return user_obstacle(job, sites);
}

const struct volume_user *job_blocking_user(const struct sites *sites)
{
    const struct volume_user *user = NULL;

    for (size_t i = 0; i < sites->count && !user; i++)
        user = site_user(sites, &sites->items[i], NULL);
    return user;
}

/* ---- a job in progress */

bool job_awaits_outcome(const struct sites *sites)
{
    const Volume__Job *job = sites->volume->job;
    const struct site *target = sites_find(sites, job->target_seq);

    if (target && copy_is_blank(target->copy)) /* Whichever data it has, it is not the volume. */
        return false;
    return job->step == VOLUME__STEP__STEP_INSTALL && !job->to_pool && !*job->aside_name &&
           target && !target->is_removed &&
           target->copy->state != VOLUME__COPY_STATE__COPY_INCOMING;
}

char *job_obstacle(const struct sites *sites)
{
    const Volume__Job *job = sites->volume->job;
    const struct site *target = sites_find(sites, job->target_seq);
    char *obstacle;

    if (job->kind == VOLUME__JOB_KIND__JOB_BACKUP)
        return job_volume_obstacle(job, sites);
    if (!target)
        return job_worker_obstacle(NULL, false);
    if (job_awaits_outcome(sites))
        return NULL;
    /* The target has all the data by now, so the source no longer matters. */
    if (job->step == VOLUME__STEP__STEP_INSTALL)
        return job_worker_obstacle(target->worker, target->is_connected);
    obstacle = job->to_pool ? job_worker_obstacle(target->worker, target->is_connected)
                            : job_target_obstacle(target->worker, target->is_connected);
    return obstacle ? obstacle : job_volume_obstacle(job, sites);
}
