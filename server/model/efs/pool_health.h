/*
 * Judges a replicated pool by what its workers report of their replicas. A replica records what the
 * others have missed, but not what it has missed itself, so only all reports together show that.
 */
#pragma once

#include <stdbool.h>

#include "proto/ask.pb-c.h"
#include "server/base/scope.h"

/* The doctor's findings. All workers use this subject, so that equal findings merge. */
#define POOL_CHECK   "pool"
#define POOL_SUBJECT "file system pool"
#define POOL_GUIDE   "docs/guides/replicated-pool.md"

enum {
    POOL_REPLICAS_MAX = 8,
    POOL_STALE_FILES_MAX = 256, /* In one Ask__PoolPeer. */
};

/* All zeroes is a pool without replicas, which counts as healed. */
struct pool_reports {
    Ask__PoolReplica *replicas[POOL_REPLICAS_MAX];
    size_t count;
};

/* Copies `replica`, which may be NULL or a machine's that has none. */
void pool_reports_add(struct pool_reports *reports, const Ask__PoolReplica *replica);
void pool_reports_fini(struct pool_reports *reports);

/* Return whether the pool uses this replica, which may be NULL. */
bool pool_replica_serves(const Ask__PoolReplica *replica);

/* From best to worst. */
enum pool_state { POOL_HEALED, POOL_HEALING, POOL_DEGRADED, POOL_UNKNOWN, POOL_SPLIT_BRAIN };

struct pool_health {
    enum pool_state state;
    char *text;         /* What is wrong; NULL if it is healed. */
    uint64_t backlog;   /* The longest list of files to heal that a replica has. */
    size_t unavailable; /* Replicas that are not known to serve all machines. */
};

/* With `has_lost_one`, only what the remaining replicas lack counts. */
struct pool_health pool_judge(const struct pool_reports *reports, bool has_lost_one);
void pool_health_fini(struct pool_health *health);

static inline void pool_reports_fini_scoped(struct pool_reports *reports)
{
    pool_reports_fini(reports);
}

static inline void pool_health_fini_scoped(struct pool_health *health)
{
    pool_health_fini(health);
}
