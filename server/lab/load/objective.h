/*
 * A scenario's expectation about the requests of a load, and its evaluation against the statistics.
 * Pure.
 *
 * Doubtful cases count against the expectation, and none is met without requests. An unanswered
 * request is slower than any upper bound but does not prove a lower bound. Neither does the time by
 * which the load generator itself was late.
 */
#pragma once

#include <stdbool.h>

#include "server/base/bytes.h"
#include "server/lab/load/load_stats.h"

enum { OBJECTIVE_WHOLE = 1000 * 1000 }; /* Shares are in millionths. */

enum objective_kind {
    /* At least `share` of the requests are answered, in less than `ms` if that is nonzero. */
    OBJECTIVE_ANSWERS,
    OBJECTIVE_LOST_SHARE, /* Compares the unanswered requests with `share`. */
    OBJECTIVE_LOST_COUNT, /* Compares the unanswered requests with `count`. */
    OBJECTIVE_PERCENTILE, /* Compares the latency at percentile `share` with `ms`. */
    OBJECTIVE_GAP,        /* Compares the longest gap with `ms`. */
};

struct objective {
    enum objective_kind kind;
    bool is_lower_bound; /* `at least` or `over`. */
    unsigned share;
    unsigned count;
    unsigned ms;
};

/* Return whether the objective is met. Appends the measured value and a summary of the span to
 * `out`. */
bool objective_is_met(const struct objective *objective, const struct load_stats *stats,
                      struct load_stats_span span, struct buffer *out);
