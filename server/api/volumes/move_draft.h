/*
 * Keeps a move from leaving the volumes that hold a task on two workers, where it could not run.
 */
#pragma once

#include "server/api/volumes/job_draft.h"

/* Add a move to the same target for each volume that holds the same tasks as one of the draft, or
 * refuse the draft if one cannot move. Does nothing once it is refused. */
int move_draft_add_others(struct txn *txn, struct job_draft *draft);

/* Set *out_obstacle, which the caller frees, if that would refuse a group's move to its target. */
int move_draft_check_others(struct txn *txn, const Volume__PlaceStandby *group,
                            char **out_obstacle);
