#include "server/api/volumes/job.h"

#include "server/api/render.h"
#include "server/model/task/volume_pool.h"

const char *job_kind_name(Volume__JobKind kind)
{
    static const char *const names[] = {"move", "backup", "restore"};

    return (size_t)kind < sizeof names / sizeof *names ? names[kind] : "job";
}

const char *job_step_name(Volume__Step step)
{
    static const char *const names[] = {"listen", "copy", "stop", "finish", "install"};

    return (size_t)step < sizeof names / sizeof *names ? names[step] : "unknown";
}

bool job_involves(const Volume__Job *job, uint64_t worker_seq)
{
    return job && worker_seq != 0 &&
           (job->source_seq == worker_seq || job->target_seq == worker_seq);
}

uint64_t job_actor(const Volume__Job *job)
{
    switch (job->step) {
    case VOLUME__STEP__STEP_LISTEN:
    case VOLUME__STEP__STEP_INSTALL:
        return job->target_seq;
    case VOLUME__STEP__STEP_COPY:
    case VOLUME__STEP__STEP_FINISH:
        return job->kind == VOLUME__JOB_KIND__JOB_RESTORE ? job->target_seq : job->source_seq;
    default:
        return 0;
    }
}

/* *out stays NULL if there is no such worker. */
static int read_name(struct txn *txn, uint64_t worker_seq, char **out)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    int r = table_worker(txn, worker_seq, &worker);

    if (r == 0)
        *out = mem_string(worker->name);
    return r < 0 ? err_up(r) : 0;
}

int volume_job_render(struct txn *txn, const Volume__Job *job, Operator__VolumeJob **out)
{
    Operator__VolumeJob *shown = (void *)message_new(&operator__volume_job__descriptor);
    int r = read_name(txn, job->source_seq, &shown->source);

    if (r == 0)
        r = read_name(txn, job->target_seq, &shown->target);
    if (r < 0) {
        message_free(&shown->base);
        return err_up(r);
    }
    if (job->from_pool && job->kind != VOLUME__JOB_KIND__JOB_RESTORE)
        message_set_text(&shown->source, mem_string(VOLUME_POOL_WORKER));
    if (job->to_pool)
        message_set_text(&shown->target, mem_string(VOLUME_POOL_WORKER));
    SET(shown, id, (int64_t)job_command_index(job));
    shown->kind = mem_string(job_kind_name(job->kind));
    shown->step = mem_string(job_step_name(job->step));
    SET_TIME(shown, started_at, job->started_ms);
    SET_TIME(shown, ended_at, job->ended_ms);
    shown->problem = *job->problem ? mem_string(job->problem) : NULL;
    shown->snapshot = *job->snapshot ? mem_string(job->snapshot) : NULL;
    SET_TIME(shown, snapshot_at, job->snapshot_ms);
    if (job->from_state)
        SET(shown, from_state, true);
    if (job->if_missing && job->ended_ms && !*job->problem && job->step == VOLUME__STEP__STEP_COPY)
        SET(shown, left_alone, true);
    SET_TIME(shown, state_at, job->state_ms);
    shown->aside_name = *job->aside_name ? mem_string(job->aside_name) : NULL;
    *out = shown;
    return 0;
}
