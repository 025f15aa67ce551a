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
