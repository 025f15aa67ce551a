/*
 * Checks or chooses the worker that gets a volume in a move or a restore.
 *
 * Among the workers that can take it, the first of these rules that makes a difference decides:
 *
 *   1. For a restore, the worker that had the volume last. For a volume in the pool, one whose
 *      tasks use it.
 *   2. A worker that has or is receiving another volume of the same tasks.
 *   3. The zone in which the volume was last.
 *   4. The zone with the fewest other members of its service.
 *   5. The most free memory, and then the oldest worker.
 */
#pragma once

#include "server/api/volumes/sites.h"

/* The scheduler's opinion, which only the leader has. `obstacle` returns NULL if one task of each
 * service could run on the worker, and otherwise the reason, which the caller frees. */
struct job_fit {
    char *(*obstacle)(void *context, const uint64_t *service_seqs, size_t count,
                      uint64_t worker_seq);
    void *context;
};

/* Set either *out_seq, or *out_obstacle to why that is not possible; the caller frees it. `worker`
 * is a name or an id; NULL or "" leaves the choice to this function. `fit` may be NULL. */
int job_target_find(struct txn *txn, const struct sites *sites, const Volume__Job *job,
                    const char *worker, const struct job_fit *fit, uint64_t *out_seq,
                    char **out_obstacle);
