/*
 * Target tracking scaling policies of Application Auto Scaling: computes how many tasks keep a
 * service's load near a target. Pure.
 *
 * Load is what all tasks have together, so tasks that were requested but do not run yet are not
 * requested twice.
 *
 * Scales out if all measurements of `out_after_ms` were above the target, to what the average load
 * of that time needs. Scales in if all of `in_after_ms` were below nine tenths of it, to the most
 * that was needed in that time; and only if all tasks were measured. Without measurements nothing
 * is scaled, so at least one task always stays: with none there would be nothing to measure.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct track_rules {
    uint64_t out_after_ms, in_after_ms;
    uint64_t warm_up_ms; /* What a task uses is not measured before it has run for so long. */
};

/* Sums up the needed counts of several measurements. */
struct track_span {
    double sum, most;
    unsigned count;
};

/* How long the load has been on one side of the target. Two spans are kept, each as long as the
 * rule's time, and older ones are dropped. */
struct track_side {
    uint64_t since_ms; /* 0: the load is not on this side. */
    uint64_t span_ms;  /* Beginning of `span`. */
    struct track_span span, last;
};

/* The memory of one policy. All zeroes at first. */
struct track {
    struct track_side above, below;
};

struct track_load {
    double sum;     /* Of all tasks, in the target's unit: percent of a task, requests a minute. */
    uint32_t tasks; /* Count of measured tasks; not 0. */
    bool is_part;   /* Other tasks run, too, or the count is about to change. */
};

/* Add a measurement, with the target for a task. now_ms: of the monotonic clock, not 0. */
void track_note(struct track *track, const struct track_rules *rules, uint64_t now_ms,
                const struct track_load *load, double target);

/* Forget all measurements, after the service was scaled or when there is nothing to measure. */
void track_forget(struct track *track);

/* How many tasks the service should have; `desired` if that is right. */
uint32_t track_wanted(const struct track *track, const struct track_rules *rules, uint64_t now_ms,
                      uint32_t desired);
