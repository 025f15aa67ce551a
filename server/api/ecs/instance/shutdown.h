/*
 * A worker that is drained because its machine shuts down has a drain deadline that never comes,
 * and that no operator can request. So this needs no level, and an operator's DrainWorker, which
 * replaces the deadline, turns it into an ordinary drain.
 */
#pragma once

#include <stdbool.h>

#include "proto/state.pb-c.h"

#define SHUTDOWN_DRAIN_S (INT64_C(100) * 365 * 24 * 60 * 60)

static inline bool worker_is_shutting_down(const State__Worker *worker)
{
    return worker->drain_deadline_ms > worker->draining_ms + SHUTDOWN_DRAIN_S * 1000 / 2;
}

/* Return whether it drains, but its machine stays up for now. */
static inline bool worker_only_drains(const State__Worker *worker)
{
    return worker->status == STATE__WORKER_STATUS__WORKER_DRAINING &&
           !worker_is_shutting_down(worker);
}
