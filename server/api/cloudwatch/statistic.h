/*
 * Parses and computes statistics as requests name them, such as "Average" or "p99.9".
 */
#pragma once

#include <stdbool.h>

#include "server/api/validate_check.h"
#include "storage/metrics/set.h"

enum statistic_kind {
    STATISTIC_SAMPLE_COUNT,
    STATISTIC_AVERAGE,
    STATISTIC_SUM,
    STATISTIC_MINIMUM,
    STATISTIC_MAXIMUM,
    STATISTIC_PERCENTILE,
};

struct metric_statistic {
    enum statistic_kind kind;
    double percent;
    /* More samples than this count as this many samples of their mean. 0 means no limit. */
    double max_samples;
};

/* Return false for an unsupported statistic, such as CloudWatch's trimmed means. */
bool metric_statistic_parse(const char *text, struct metric_statistic *out);

/* Adjust the statistic for a specific metric. SQS samples a queue's depth once a minute, so users
 * treat its Sum as the depth. Cais samples more often, so its samples count as one per minute of
 * the period. */
void metric_statistic_adjust(struct metric_statistic *statistic, const char *namespace_name,
                             const char *metric, uint32_t period_s);

/* Return false if the statistic cannot be computed from the set. */
bool metric_statistic_of(const struct metric_statistic *statistic, const struct metric_set *set,
                         double *out);

/* Refuse a statistic that Cais does not support. NULL is accepted. */
void check_statistic(struct check *check, const char *member, const char *text);
