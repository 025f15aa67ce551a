/*
 * What the leader has last counted of each cluster's capacity providers with managed scaling. The
 * core counts every few seconds (core_config.reservations_ms), since only its thread may look at
 * the scheduler's view.
 */
#pragma once

#include <stdbool.h>

#include "proto/limits/names.h"
#include "scheduler/placement/pool_reservation.h"
#include "scheduler/placement/pool_scaling.h"

struct core;

struct managed_pool {
    uint64_t cluster_seq;
    char cluster[LIMIT_NAME_CHARS + 1];
    char provider[LIMIT_NAME_CHARS + 1];
    char name[LIMIT_NAME_CHARS + 1];
    struct pool_rules rules;
    struct reservation reservation;
};

/* Copy one of them, from any thread. False: there are no more, or this manager does not lead. They
 * may be counted anew between two calls. */
bool core_managed_pool(struct core *core, size_t index, struct managed_pool *out);
