#include "server/manager/detection/election_timer.h"

#include <sys/param.h>

enum {
    MEAN_WINDOW_MS = 3000,
    /* Delays on a busy machine have a long tail, so the next outlier may be far above the last. */
    PEAK_FACTOR = 4,
    MEAN_FACTOR = 24,
};

/* A delay that no permitted timeout would have covered is an outage, and says nothing about the
 * next one. */
static void record(const struct election_timer *timer, struct peak *peak, uint64_t now_ms,
                   uint64_t delay_ms)
{
    if (delay_ms < timer->max_ms)
        peak_add(peak, now_ms, MIN(delay_ms, timer->max_ms / PEAK_FACTOR));
}

void election_timer_heartbeat(struct election_timer *timer, uint64_t now_ms, uint64_t gap_ms,
                              uint64_t advised_ms)
{
    uint64_t late_ms = gap_ms > timer->heartbeat_ms ? gap_ms - timer->heartbeat_ms : 0;

    timer->round_trip = timer->stall = (struct peak){0};
    timer->advised_ms = advised_ms;
    record(timer, &timer->jitter, now_ms, late_ms);
    if (late_ms < timer->max_ms)
        timer->mean_jitter_us = (timer->mean_jitter_us * MEAN_WINDOW_MS + late_ms * 1000 * gap_ms) /
                                (MEAN_WINDOW_MS + gap_ms);
}

void election_timer_round_trip(struct election_timer *timer, uint64_t now_ms, uint64_t took_ms)
{
    record(timer, &timer->round_trip, now_ms, took_ms);
    if (peak_ms(&timer->jitter, now_ms) == 0) /* What it measured as a follower is out of date. */
        timer->mean_jitter_us = timer->advised_ms = 0;
}

void election_timer_stalled(struct election_timer *timer, uint64_t now_ms, uint64_t late_ms)
{
    record(timer, &timer->stall, now_ms, late_ms);
}

uint64_t election_timer_advice_ms(const struct election_timer *timer, uint64_t now_ms)
{
    return timer->heartbeat_ms +
           PEAK_FACTOR * MAX(peak_ms(&timer->round_trip, now_ms), peak_ms(&timer->stall, now_ms));
}

uint64_t election_timer_timeout_ms(const struct election_timer *timer, uint64_t now_ms)
{
    uint64_t measured_ms = timer->heartbeat_ms + PEAK_FACTOR * peak_ms(&timer->jitter, now_ms) +
                           MEAN_FACTOR * timer->mean_jitter_us / 1000;
    uint64_t advised_ms = MAX(timer->advised_ms, election_timer_advice_ms(timer, now_ms));

    return MIN(MAX(MAX(measured_ms, advised_ms), timer->min_ms), timer->max_ms);
}
