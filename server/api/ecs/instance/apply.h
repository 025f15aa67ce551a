/*
 * Changes a worker's status during apply. An INACTIVE worker stays INACTIVE.
 */
#pragma once

#include "server/api/ecs/apply_shared.h"

/* A worker that already has this status is left unchanged, including its drain deadline. */
int worker_set_status(struct apply *a, struct loaded *loaded, State__WorkerStatus status);

/* Drain the worker like a Spot machine that will be reclaimed at `deadline_ms`. */
int worker_reclaim(struct apply *a, struct loaded *loaded, uint64_t deadline_ms);

/* The worker must not be INACTIVE. */
int worker_deregister(struct apply *a, struct loaded *loaded);

/* Get the worker that RemoveWorker means by this name or id. TABLE_ABSENT: there is none, or there
 * are several. The caller frees *out. */
int worker_find_to_remove(struct txn *txn, const char *name, State__Worker **out);

/* Disconnect the worker, and declare all its tasks lost, even if their services would still wait.
 */
int worker_lose_all(struct apply *a, struct loaded *worker, const char *reason);

/* ---- flapping.h */

/* Record a loss. `first_ms` is as LoseWorkers.flapping_ms. */
int worker_count_loss(struct apply *a, struct loaded *loaded, uint64_t first_ms);

/* Hold no loss against the worker any more. */
int worker_forgive_losses(struct apply *a, struct loaded *loaded);
