/*
 * Spaces out handovers that do not reach the better node. If that node is slow to win the VRRP
 * election, another one takes the address and hands it over in turn, and each move cuts
 * connections. Pure.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

enum { HANDOVER_BACKOFF_MIN_MS = 5000, HANDOVER_BACKOFF_MAX_MS = 64 * HANDOVER_BACKOFF_MIN_MS };

/* A zeroed one delays nothing. */
struct handover_backoff {
    uint32_t priority, rival_priority; /* At the last handover. */
    uint64_t delay_ms, until_ms;
};

static inline void handover_backoff_extend(struct handover_backoff *backoff, uint32_t priority,
                                           uint32_t rival_priority, uint64_t now_ms)
{
    if (backoff->delay_ms < HANDOVER_BACKOFF_MAX_MS)
        backoff->delay_ms = backoff->delay_ms ? 2 * backoff->delay_ms : HANDOVER_BACKOFF_MIN_MS;
    backoff->until_ms = now_ms + backoff->delay_ms;
    backoff->priority = priority;
    backoff->rival_priority = rival_priority;
}

/* Reset it if a priority has changed. That includes success, because a holder is no rival. A node
 * that is draining never waits. */
static inline void handover_backoff_update(struct handover_backoff *backoff, uint32_t priority,
                                           uint32_t rival_priority, bool is_draining)
{
    if (is_draining || priority != backoff->priority || rival_priority != backoff->rival_priority)
        *backoff = (struct handover_backoff){0};
}
