/*
 * The leader's latest counts for each cluster's capacity providers with managed scaling. The core
 * counts every few seconds (core_config.reservations_ms), since only its thread may read the
 * scheduler's view.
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
    bool manages_protection; /* managedTerminationProtection */
    bool has_group;      /* An Auto Scaling group controls its size, or did until it was deleted. */
    uint64_t resized_ms; /* That group's, at the time of this count. */
    struct reservation reservation;
};

/* Copy one pool, from any thread. Return false if there are no more, or this manager does not lead.
 * The pools may be recounted between two calls. */
bool core_managed_pool(struct core *core, size_t index, struct managed_pool *out);
