/*
 * Chooses the worker that keeps the standby copies of a group of volumes.
 *
 * A new target is connected, takes tasks, can take snapshots, and has the space. Among those and
 * the present target, the first of these rules that makes a difference decides:
 *
 *   1. One that is still of use. The present target is not if it is full, or has been lost for
 *      longer than a new copy would take. While the source is drained, it must take tasks.
 *   2. One on which the volumes' tasks could run.
 *   3. One that has another volume of those tasks.
 *   4. One in another zone than the source.
 *   5. The present target.
 *   6. One without a superseded copy, which a move to it would have to rename.
 *   7. The most free space for each standby copy that it has.
 */
#pragma once

#include "server/api/volumes/job_target.h"

/* Complete the command, and get whether it would change anything. Only the leader calls this. */
int standby_target_choose(struct txn *txn, const struct job_fit *fit, uint64_t now_ms,
                          Volume__PlaceStandby *command, bool *out_changes);
