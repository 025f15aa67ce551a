/*
 * Turns a request for a move, backup or restore into the job that it would start, or refuses it.
 * Nothing is written. The leader drafts a job to choose its target with the scheduler's help, and
 * apply drafts it again to start it.
 */
#pragma once

#include "proto/command.pb-c.h"
#include "server/api/volumes/job_target.h"

struct job_draft {
    Volume__Volume *volume;    /* Its seq is 0 if the request would create it. */
    Volume__Job *job;          /* Without its id and times. */
    Command__Problem *problem; /* If set, the request is refused, and the rest is incomplete. */
    bool creates; /* No job is needed: the volume has no data, and starts in the pool. */
    /* The drafts for the other volumes of its group, or for those that hold the same tasks. */
    struct job_draft *companions;
    size_t companion_count;
};

/* For state_draft.c. Each does nothing once the draft is refused. */
void job_draft_add_job(struct job_draft *draft, Volume__JobKind kind, Volume__Step step);
/* Takes ownership of `obstacle`, and does nothing if it is NULL. */
void job_draft_refuse(struct job_draft *draft, char *obstacle);
int job_draft_add_target(struct txn *txn, struct job_draft *draft, const char *worker,
                         const struct job_fit *fit);
/* Take over the problem of `other`, or else its volume and its job. */
void job_draft_add_companion(struct job_draft *draft, struct job_draft *other);

/* These fill in *out, which must be empty. `fit` may be NULL. Any request is accepted. */
int job_draft_move(struct txn *txn, const Operator__MoveVolumeRequest *request,
                   const struct job_fit *fit, struct job_draft *out);
int job_draft_restore(struct txn *txn, const Operator__RestoreVolumeRequest *request,
                      const struct job_fit *fit, struct job_draft *out);
int job_draft_backup(struct txn *txn, const Operator__BackupVolumeRequest *request,
                     struct job_draft *out);
/* Draft a backup by the volume's own plan. Copies `volume`. */
int job_draft_scheduled(struct txn *txn, const Volume__Volume *volume, struct job_draft *out);

void job_draft_fini(struct job_draft *draft);

static inline void job_draft_fini_scoped(struct job_draft *draft)
{
    job_draft_fini(draft);
}
