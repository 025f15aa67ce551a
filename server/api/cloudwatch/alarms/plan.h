/*
 * Derives from a metric alarm's PutMetricAlarm request how the alarm is evaluated and which metrics
 * to query.
 */
#pragma once

#include "proto/cloudwatch.pb-c.h"
#include "server/api/cloudwatch/alarms/evaluate.h"

struct alarm_plan {
    struct alarm_terms terms;
    uint64_t period_ms;
    size_t range; /* Number of periods to examine. */
};

/* Return false if the comparison operator or missing data treatment is invalid. Other members get
 * their defaults if absent. */
bool alarm_plan_read(const Cloudwatch__PutMetricAlarmRequest *alarm, struct alarm_plan *out);

/* Return the static wording used in state reasons, such as "greater than". */
const char *alarm_comparison_words(enum alarm_comparison comparison);

/* Parse a percentile such as "p99.9". Return a negative number if `statistic` is NULL or not a
 * percentile. */
double alarm_percentile(const char *statistic);

/* The queries for an alarm's points (metric_reader.h). They borrow from the alarm. */
struct alarm_queries {
    Cloudwatch__MetricDataQuery *const *queries;
    size_t count;
    /* Storage for an alarm on a single metric. */
    Cloudwatch__MetricDataQuery query, *only;
    Cloudwatch__MetricStat stat;
    Cloudwatch__Metric metric;
};

/* `statistic` overrides the alarm's own unless it is NULL. It is ignored for an alarm on an
 * expression. */
void alarm_queries_init(struct alarm_queries *out, const Cloudwatch__PutMetricAlarmRequest *alarm,
                        const char *statistic);
