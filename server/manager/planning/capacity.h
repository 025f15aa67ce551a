/*
 * Turns a capacity provider strategy, or a launch type, into the scheduler's shares of pools.
 */
#pragma once

#include "scheduler/view/view.h"
#include "server/model/task/provider.h"
#include "storage/env/env.h"

/* A zeroed struct means any worker except Fargate's. */
struct capacity {
    struct view_share *shares; /* Their pool names point into `pools`. */
    char **pools;
    size_t count;
};

/* Without a strategy, launch type FARGATE means the pool of that name. Call capacity_fini() even
 * after a failure. */
int capacity_init(struct txn *txn, struct strategy strategy, bool is_fargate, struct capacity *out);
void capacity_fini(struct capacity *capacity);

/* Return whether the pools serve all clusters, as Fargate's do. */
bool capacity_is_shared(const struct capacity *capacity);
