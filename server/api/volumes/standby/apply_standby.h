/*
 * Writes what the managers know about standby copies. Only apply may include this.
 */
#pragma once

#include "server/api/operation.h"
#include "server/api/volumes/tables.h"

command_applier apply_place_standby;

/* Store a worker's Store and Histories, which have passed inventory_problem(). Accepts NULL. */
int standby_apply_inventory(struct apply *a, uint64_t worker_seq,
                            const Volume__Inventory *inventory);

/* Apply the result of a round. It is ignored for volumes that have another source or target now. */
int standby_apply_round(struct apply *a, const State__Worker *worker, Volume__RoundResult *round);

/* Update the Standby and the lines of a volume whose job is switching to the new copy. The caller
 * writes it. */
int standby_follow_switch(struct apply *a, Volume__Volume *volume);

/* Delete the Store and the Histories of a worker that has left. */
int standby_forget_worker(struct apply *a, uint64_t worker_seq);
