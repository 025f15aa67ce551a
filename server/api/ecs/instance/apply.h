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

/* Disconnect the worker, and declare all its tasks lost, even if their services would still wait.
 */
int worker_lose_all(struct apply *a, struct loaded *worker, const char *reason);
