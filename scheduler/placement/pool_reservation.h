/*
 * Computes ECS's CapacityProviderReservation, the metric by which a pool is scaled.
 *
 * `machines` is the number of machines that accept tasks. `needed` is the number required for the
 * running tasks and for those waiting for capacity. Daemon tasks need no machine of their own.
 * Tasks that would not fit even on an empty machine of the pool do not add machines. They do keep
 * one, because the machine size of an empty pool is unknown and it would grow again.
 */
#pragma once

#include <stdint.h>

#include "scheduler/view/view.h"

struct reservation {
    uint32_t machines;
    uint32_t needed;
};

void reservation_of(const struct view *view, uint64_t cluster_seq, const char *pool,
                    struct reservation *out);

/* Return needed / machines * 100. Without machines, return 100 if none is needed and 200
 * otherwise. */
double reservation_percent(const struct reservation *reservation);
