/*
 * Computes when rules and schedules run, on the leader. All its state is in the tables, so a new
 * leader has nothing to load.
 *
 * If several scheduled times have passed, only the last one runs.
 */
#pragma once

#include "server/base/rng.h"
#include "server/services/events/api/tables.h"

struct timers_due {
    Command__RunTimers *runs; /* NULL if no timer is due or new. */
    uint64_t next_ms; /* When the next of the other timers is due, or UINT64_MAX for never. */
};

/* Scan the first timers, as many as fit in one command. `rng` is for flexible windows. The caller
 * frees out->runs. */
int timers_scan(struct txn *txn, const State__Settings *settings, uint64_t wall_ms, struct rng *rng,
                struct timers_due *out);
