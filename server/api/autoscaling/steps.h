/*
 * Step scaling policies: how many tasks a service gets when an alarm calls for more or fewer.
 *
 * Each step is for an interval of the breach: how far the metric is from the alarm's threshold.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/limits/scaling.h"
#include "proto/scaling.pb-c.h"

enum step_kind {
    STEP_CHANGE,  /* By so many tasks, */
    STEP_PERCENT, /* by so many percent of the present count, */
    STEP_EXACT,   /* or to so many. */
};

struct step {
    double low, high; /* Of the breach. -INFINITY and INFINITY: there is no bound. */
    int32_t adjustment;
};

struct step_rules {
    enum step_kind kind;
    uint32_t least; /* Tasks by which percents change the count at least. */
    struct step steps[LIMIT_STEP_ADJUSTMENTS];
    size_t count;
};

/* False: its AdjustmentType is none. Steps beyond the limit are left out. */
bool step_rules_read(const Scaling__StepScalingPolicyConfiguration *configuration,
                     struct step_rules *out);

/* The count that follows from the present one; that itself if no step is for this breach. above:
 * the alarm is about a metric that is too high; then the lower bound is part of an interval, and
 * otherwise the upper one. */
uint32_t step_wanted(const struct step_rules *rules, bool above, double breach, uint32_t count);
