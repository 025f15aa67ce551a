/*
 * Computes an alarm's state from its metric's points, the way CloudWatch does. Pure functions.
 *
 * The range examined is ALARM_EXTRA_PERIODS longer than the alarm's evaluation periods. If enough
 * periods have a point, the newest ones are used and the missing data treatment is irrelevant.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/state.pb-c.h"

enum { ALARM_EXTRA_PERIODS = 2 };

/* How a period without a point is treated (TreatMissingData). */
enum alarm_missing {
    MISSING_IS_MISSING,
    MISSING_IS_IGNORED,
    MISSING_BREACHES,
    MISSING_NOT_BREACHING
};

enum alarm_comparison { ALARM_ABOVE, ALARM_AT_LEAST, ALARM_BELOW, ALARM_AT_MOST };

struct alarm_terms {
    unsigned periods; /* Evaluation periods, at least 1: the N of "M out of N". */
    unsigned needed;  /* Breaching points needed, from 1 to N: the M. */
    enum alarm_comparison comparison;
    double threshold;
    enum alarm_missing missing;
    /* The state is unchanged while the newest point has fewer samples. 0 disables this. */
    double min_samples;
};

/* The data of one period. */
struct alarm_point {
    uint64_t at_ms; /* Start of the period. */
    bool is_present;
    double value;
    double samples;
};

struct alarm_verdict {
    State__AlarmState state;
    bool keeps_state;   /* The alarm keeps its current state, and `state` is meaningless. */
    unsigned evaluated; /* Number of existing points that were used, starting with the newest. */
    unsigned breaching; /* Number of those that breach the threshold. */
    unsigned filled;    /* Periods filled in by the missing data treatment. */
};

bool alarm_breaches(const struct alarm_terms *terms, double value);

/* `points` is ordered newest first. */
void alarm_evaluate(const struct alarm_terms *terms, const struct alarm_point *points, size_t count,
                    struct alarm_verdict *out);

/* Return the sample count below which a percentile (0 to 100) is not significant. This is
 * min_samples when EvaluateLowSampleCountPercentile is "ignore". */
double alarm_low_samples(double percentile);
