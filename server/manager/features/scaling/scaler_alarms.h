/*
 * Scaling requests from alarms. An alarm invokes a scaling policy while it is in a state whose
 * actions name that policy: once on entering the state, and then every minute.
 *
 * During a policy's cooldown after scaling out, only a larger step is allowed, counted from the
 * start of that scale-out, and nothing is scaled in.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/state.pb-c.h"
#include "server/base/scope.h"
#include "storage/env/env.h"

struct alarm_calls;
struct metrics;

/* The caller frees *out. */
int alarm_calls_read(struct txn *txn, struct alarm_calls **out);
void alarm_calls_free(struct alarm_calls *calls); /* Accepts NULL. */

struct alarm_scale_request {
    const State__Alarm *alarm; /* Borrowed from the calls; NULL if no alarm requests a change. */
    uint32_t wanted;
    bool goes_on; /* Command__ScaleService.goes_on */
};

/* Compute the largest count, other than `desired`, that alarms request through a policy with steps
 * or a customized metric. Reads metrics, so it must not run on the core's thread or inside a
 * transaction. */
void alarm_calls_evaluate(const struct alarm_calls *calls, struct metrics *metrics,
                          const State__Scaling *scaling, const State__ScalingPolicy *policy,
                          uint32_t desired, uint64_t wall_ms, struct alarm_scale_request *out);

SCOPED(struct alarm_calls *, alarm_calls_free);
