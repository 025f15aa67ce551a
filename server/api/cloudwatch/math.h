/*
 * Metric math: evaluates expressions such as `100 * errors / requests` for GetMetricData and
 * alarms. Pure functions.
 *
 * It supports + - * / ^, comparisons, AND and OR, numbers, ids of other queries, arrays [m1, m2],
 * and the functions ABS, AVG, CEIL, DIFF, FILL, FIRST, FLOOR, IF, LAST, LOG, LOG10, MAX, METRICS,
 * METRIC_COUNT, MIN, PERIOD, RATE, RUNNING_SUM, SUM and TIME_SERIES. CloudWatch's other functions
 * are refused by name. A missing point counts as 0 if the other operand has a point. Division by 0
 * yields no point.
 */
#pragma once

#include "server/api/cloudwatch/math_value.h"

struct math_scope {
    /* Get the value of an id. Return NULL, or a static error message. The caller releases *out. */
    const char *(*find)(void *context, const char *id, struct math_value *out);
    /* Get an array of all metrics whose id contains `substring`. */
    const char *(*metrics)(void *context, const char *substring, struct math_value *out);
    void *context;
    uint64_t from_ms, to_ms; /* Time range in which FILL and TIME_SERIES create points. */
    uint32_t period_s;       /* Interval between the points that TIME_SERIES creates. */
    struct math_budget *budget;
};

/* Return NULL, or an error message that the caller frees. On success the caller releases *out. */
char *math_evaluate(const char *expression, const struct math_scope *scope, struct math_value *out);
