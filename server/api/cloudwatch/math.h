/*
 * Metric math: works out an expression such as `100 * errors / requests`, as GetMetricData and
 * alarms have them. Pure.
 *
 * It has + - * / ^, comparisons, AND and OR, numbers, ids of other queries, arrays [m1, m2], and
 * the functions ABS, AVG, CEIL, DIFF, FILL, FIRST, FLOOR, IF, LAST, LOG, LOG10, MAX, METRICS,
 * METRIC_COUNT, MIN, PERIOD, RATE, RUNNING_SUM, SUM and TIME_SERIES. All others that CloudWatch has
 * are refused by name. A missing point counts as 0 if the other side has one. Where a divisor is 0
 * there is no point.
 */
#pragma once

#include "server/api/cloudwatch/math_value.h"

struct math_scope {
    /* The value of an id. Gives *out. Returns NULL, or a static text that says what is wrong. */
    const char *(*find)(void *context, const char *id, struct math_value *out);
    /* An array of all metrics, or of those whose id has a text in it. */
    const char *(*metrics)(void *context, const char *part, struct math_value *out);
    void *context;
    uint64_t from_ms, to_ms; /* Where FILL and TIME_SERIES make points, */
    uint32_t period_s;       /* and how far apart the latter does. */
    struct math_budget *budget;
};

/* Gives *out. Gives a sentence that says what is wrong, or NULL. */
char *math_evaluate(const char *expression, const struct math_scope *scope, struct math_value *out);
