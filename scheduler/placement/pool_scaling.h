/*
 * Managed scaling of a capacity provider: decides how many machines a pool should have, and which
 * to remove. Pure; docs/reference/scheduling.md has the rules.
 *
 * Everything that must survive a leader change is derived from the machines: growth is requested as
 * a total and not as an increment, and a machine to remove is marked in its record. A new leader,
 * which starts with an empty pool_memory, just requests the same total again and waits longer
 * before it scales in.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    POOL_ARRIVAL_MS = 60 * 1000,    /* Minimum time to wait for requested machines. */
    POOL_DRAIN_MS = 10 * 60 * 1000, /* Maximum time to wait for daemons to stop. */
    POOL_SCALE_IN_STEPS = 15, /* Scale-in steps are in_after_ms / POOL_SCALE_IN_STEPS apart. */
};

/* A provider's managedScaling and managedDraining. */
struct pool_rules {
    uint32_t target_percent; /* 1 to 100. */
    uint32_t min_step, max_step;
    uint64_t warmup_ms;
    bool drains;
};

enum machine_state {
    MACHINE_READY, /* It accepts tasks. */
    MACHINE_LOST,  /* It is not connected, or it joined a zone that was closed. */
    /* It was drained by something other than managed scaling, or its zone was closed. */
    MACHINE_UNAVAILABLE,
    MACHINE_LEAVING, /* Managed scaling has drained it. */
};

enum machine_action {
    MACHINE_KEEP,
    MACHINE_DRAIN,    /* Make it MACHINE_LEAVING. */
    MACHINE_ACTIVATE, /* Undo the drain. */
    MACHINE_REMOVE,
};

struct pool_machine {
    enum machine_state state;
    uint64_t state_ms; /* Time since it was lost or drained. */
    uint64_t age_ms;   /* Time since it registered. */
    const char *zone;
    bool is_connected;
    bool has_tasks;             /* Including daemon tasks. */
    bool is_spare;              /* Removing it costs the cluster nothing but daemon tasks. */
    enum machine_action action; /* Set by pool_decide(). */
};

struct pool {
    struct pool_rules rules;
    uint64_t in_after_ms; /* Machines are removed after they have been unneeded for this long. */
    uint32_t needed;      /* As in pool_reservation.h. */
    struct pool_machine *machines;
    size_t machine_count;
};

/* The leader's in-memory state for a pool; initially all zeroes. */
struct pool_memory {
    uint32_t requested; /* The requested total that has not been reached yet; 0: none. */
    uint64_t requested_ms;
    bool is_too_large;
    uint64_t shrink_ms; /* If the pool is too large: the time of the next scale-in step. */
};

/* Return the number of ready machines at which the pool meets its target. */
uint64_t pool_count_wanted(const struct pool *pool);

/* Set each machine's action. Returns the total number of machines to request, including existing
 * ones in any state, or 0 to request none. */
uint32_t pool_decide(struct pool *pool, struct pool_memory *memory, uint64_t now_ms);

/* Record that `total` machines were successfully requested. */
void pool_record_request(struct pool_memory *memory, uint32_t total, uint64_t now_ms);
