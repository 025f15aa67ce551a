/*
 * The workers of a cluster in one zone, sorted so that a search for capacity can stop at the first
 * worker that fits.
 *
 * worker_index_touch() only records that a worker's position may have changed.
 * worker_index_refresh() then moves a few workers individually, or sorts if there are many. Nothing
 * moves during a search.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "server/base/list.h"

struct cluster;
struct worker;

enum worker_order {
    WORKERS_BY_TASKS,  /* Fewest first. */
    WORKERS_BY_CPU,    /* Least free cpu first, then least memory. */
    WORKERS_BY_MEMORY, /* Least free memory first, then least cpu. */
    WORKER_ORDERS,
};

struct rank {
    uint64_t key; /* UINT64_MAX, which sorts last: the worker accepts no tasks. */
    uint64_t seq; /* Copy of worker->seq, for faster comparisons. */
    struct worker *worker;
};

struct worker_index {
    uint64_t tasks; /* Total tasks, including those in flight; valid after a refresh. */
    struct rank *ranks[WORKER_ORDERS]; /* Ascending by key, then seq. NULL: not needed so far. */
    size_t count;
    size_t cap;
    struct list touched;
    size_t touched_count;
};

void worker_index_free(struct worker_index *worker_index); /* Accepts NULL. */

/* Add a worker to the index of its cluster and zone, or remove it. */
void worker_index_add(struct worker *worker);
void worker_index_remove(struct worker *worker);

/* Call when the worker's tasks, its free resources, or whether it accepts tasks have changed. */
void worker_index_touch(struct worker *worker);

/* Re-sort the workers that have changed. */
void worker_index_refresh(struct worker_index *worker_index);

/* Return the refreshed index's workers in this order, skipping those whose key is below `from`.
 * Valid until a worker is added, or the next worker_index_refresh(). */
const struct rank *worker_index_walk(struct worker_index *worker_index, enum worker_order order,
                                     uint64_t from, const struct rank **out_end);
