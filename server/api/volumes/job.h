/*
 * What can be read from the record of a move, backup or restore (docs/dev/volumes.md).
 */
#pragma once

#include "proto/operator_volumes.pb-c.h"
#include "server/api/volumes/tables.h"

static inline void job_record_free(Volume__Job *record)
{
    volume__job__free_unpacked(record, NULL);
}
SCOPED(Volume__Job *, job_record_free);

/* Workers tell jobs apart by their ids, and one command may start several. So an id has that
 * command's log index, and above it the job's position in the command. */
enum { JOB_INDEX_BITS = 48 };

static inline uint64_t job_command_index(const Volume__Job *job)
{
    return job->id & ((UINT64_C(1) << JOB_INDEX_BITS) - 1);
}

/* Return "move", "backup" or "restore". */
const char *job_kind_name(Volume__JobKind kind);
/* Return "listen", "copy", "stop", "finish" or "install". */
const char *job_step_name(Volume__Step step);

/* Return whether the worker is the job's source or target. `job` may be NULL. */
bool job_involves(const Volume__Job *job, uint64_t worker_seq);

/* Return the seq of the worker that completes the current step, or 0 in STEP_STOP. */
uint64_t job_actor(const Volume__Job *job);

/* Describe a job for operators. The caller frees *out. */
int volume_job_render(struct txn *txn, const Volume__Job *job, Operator__VolumeJob **out);

/* Return whether the job returns its volume to an earlier time. */
static inline bool job_is_return(const Volume__Job *job)
{
    return job->from_state && job->replaces;
}
