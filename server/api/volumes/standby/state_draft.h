/*
 * Drafts the jobs that install a state (job_draft.h): a move to the standby copy, a failover to it,
 * and a return to an earlier time.
 *
 * draft->volume must be set. If the request means such a job, these functions set draft->job, and
 * otherwise they change nothing.
 */
#pragma once

#include "server/api/volumes/job_draft.h"

int state_draft_move(struct txn *txn, const Operator__MoveVolumeRequest *request,
                     const struct job_fit *fit, struct job_draft *draft);
int state_draft_restore(struct txn *txn, const Operator__RestoreVolumeRequest *request,
                        const struct job_fit *fit, struct job_draft *draft);
