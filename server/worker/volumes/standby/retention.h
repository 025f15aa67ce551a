/*
 * Decides which states of a volume a worker keeps. The result depends only on times, so volumes
 * whose states were taken together keep the same ones.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RETENTION_MINUTE_MS UINT64_C(60000)
#define RETENTION_HOUR_MS   (60 * RETENTION_MINUTE_MS)
#define RETENTION_DAY_MS    (24 * RETENTION_HOUR_MS)
#define RETENTION_WEEK_MS   (7 * RETENTION_DAY_MS)

/* The strongest reason to keep a state. */
enum retention_reason {
    RETAIN_NOT,
    RETAIN_FOR_ROUNDS, /* The newest, or shared with the peer. The next round replaces it. */
    RETAIN_PERIODIC,   /* The newest before a recent minute, hour or day. */
    RETAIN_KEPT,       /* The first state, or the last before a removal, a move or a return. */
};

struct retained_state {
    uint64_t ms;
    uint64_t kept_ms; /* When it was set aside for a week, or 0. */
    bool is_shared;
    enum retention_reason reason;
};

/* Return whether a judged state is one that users can return to. */
static inline bool retention_is_listed(const struct retained_state *state)
{
    return state->reason == RETAIN_PERIODIC || state->reason == RETAIN_KEPT;
}

/* Set the `reason` of states in ascending order. `unordered_ms` is when the last order for the
 * volume ended, or 0 if it has one. */
void retention_judge(struct retained_state *states, size_t count, uint64_t unordered_ms,
                     uint64_t now_ms);
