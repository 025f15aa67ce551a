/*
 * A time series: the value of a metric's statistic, or of an expression, in each period.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

struct metric_point {
    uint64_t at_ms; /* Start of the period. */
    double value;
    double samples; /* Number of samples behind the value; 0 for an expression. */
};

struct metric_points {
    struct metric_point *items; /* Oldest first. A period without samples has no point. */
    size_t count;
};

static inline void metric_points_fini(struct metric_points *points)
{
    free(points->items);
    *points = (struct metric_points){0};
}

static inline void metric_points_fini_scoped(struct metric_points *points)
{
    metric_points_fini(points);
}
