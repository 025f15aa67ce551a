/*
 * The election timeout of one manager, computed from the delays that it measures. Pure.
 *
 * A follower measures how late heartbeats arrive. A leader measures its round trip to a majority,
 * and advises its followers of a minimum. Both measure how late they run themselves.
 */
#pragma once

#include <stdint.h>

#include "server/manager/detection/peak.h"

/* Set the first three fields, and initialize the rest with zeroes. */
struct election_timer {
    uint64_t min_ms, max_ms, heartbeat_ms;
    struct peak jitter;      /* How late heartbeats are. */
    uint64_t mean_jitter_us; /* The same, averaged over time. It shows sustained load. */
    /* The following are cleared by a heartbeat, whose jitter includes them. */
    struct peak round_trip, stall;
    uint64_t advised_ms;
};

/* Record a heartbeat that came `gap_ms` after the same leader's last one; 0 for its first. */
void election_timer_heartbeat(struct election_timer *timer, uint64_t now_ms, uint64_t gap_ms,
                              uint64_t advised_ms);
void election_timer_round_trip(struct election_timer *timer, uint64_t now_ms, uint64_t took_ms);
void election_timer_stalled(struct election_timer *timer, uint64_t now_ms, uint64_t late_ms);

/* Return the minimum timeout that a leader advises. */
uint64_t election_timer_advice_ms(const struct election_timer *timer, uint64_t now_ms);

uint64_t election_timer_timeout_ms(const struct election_timer *timer, uint64_t now_ms);
