/*
 * Which workers can reach volumes in the file system pool, and what keeps a job from using it
 * (docs/dev/volumes.md#the-pool). Strings are returned as in job_checks.h.
 */
#pragma once

#include "server/api/volumes/sites.h"
#include "server/model/task/volume_pool.h"

bool pool_is_on_worker(const State__Worker *worker);

/* Set *out to whether any connected worker has the pool. */
int pool_is_reachable(struct txn *txn, bool *out);

/* Say why pool_is_on_worker() is false. */
char *pool_worker_obstacle(const State__Worker *worker);

/* Check that a volume of this name may be in the pool. */
char *pool_name_obstacle(const char *name);

/* Check that no task expects a size limit. */
char *pool_limit_obstacle(const struct sites *sites);

/* Check that no task can write to the pool's copy once the managers consider all stopped. */
char *pool_writer_obstacle(const struct sites *sites);

/* Choose a connected worker with the pool: if possible one whose task writes to the volume. Set
 * either *out_seq or *out_obstacle. */
int pool_choose_worker(struct txn *txn, const struct sites *sites, uint64_t *out_seq,
                       char **out_obstacle);
