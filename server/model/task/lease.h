/*
 * The margins of an exclusive task's lease (docs/dev/leases.md).
 */
#pragma once

#include <stdint.h>

enum {
    LEASE_DRIFT_PERCENT = 10, /* How much slower a worker's clock may run than a manager's. */
    LEASE_KILL_MS = 500,      /* A task is killed this long before its lease ends. */
};

/* Return the time on a worker's clock by which the task must have ended, if the request that was
 * granted was sent at `sent_ms`. */
static inline uint64_t lease_end_ms(uint64_t sent_ms, uint32_t lease_ms)
{
    return sent_ms + (uint64_t)lease_ms * (100 - LEASE_DRIFT_PERCENT) / 100;
}

/* Return the interval between renewals. */
static inline uint32_t lease_renewal_ms(uint32_t lease_ms)
{
    return lease_ms < 10000 ? lease_ms / 10 : 1000;
}
