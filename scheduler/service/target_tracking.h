/*
 * Target tracking policies of Application Auto Scaling: computes how many tasks keep a service's
 * load near a target. Pure.
 *
 * Load is the total over all tasks, so tasks that were requested but are not running yet are not
 * requested twice.
 *
 * Scales out if all measurements for `out_after_ms` were above the target, to the count that the
 * average load of that time needs. Scales in if all measurements for `in_after_ms` were below 90 %
 * of the target and covered all tasks, to the highest count needed in that time. Without
 * measurements nothing is scaled, so at least one task always remains: with none there would be
 * nothing to measure.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct track_rules {
    uint64_t out_after_ms, in_after_ms;
    uint64_t warm_up_ms; /* A task's usage is not measured until it has run this long. */
};

/* Aggregate of the needed task counts of several measurements. */
struct track_span {
    double sum, max;
    unsigned count;
};

/* How long the load has been on one side of the target. Two spans are kept, each as long as the
 * rule's time, and older ones are dropped. */
struct track_side {
    uint64_t since_ms; /* 0: the load is not on this side. */
    uint64_t span_ms;  /* Start time of `span`. */
    struct track_span span, last;
};

/* The state of one policy; initially all zeroes. */
struct track {
    struct track_side above, below;
};

struct track_load {
    /* Total over all tasks, in the target's unit: percent of a task, or requests per minute. */
    double sum;
    uint32_t tasks;  /* Count of measured tasks; not 0. */
    bool is_partial; /* Some running tasks were not measured, or the count is about to change. */
};

/* Add a measurement. `target` is per task. now_ms is from the monotonic clock, and not 0. */
void track_record(struct track *track, const struct track_rules *rules, uint64_t now_ms,
                  const struct track_load *load, double target);

/* Discard all measurements, after the service was scaled or when there is nothing to measure. */
void track_reset(struct track *track);

/* Return how many tasks the service should have, which is `desired` if no change is needed. */
uint32_t track_wanted(const struct track *track, const struct track_rules *rules, uint64_t now_ms,
                      uint32_t desired);
