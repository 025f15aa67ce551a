/*
 * Turns log events into metric samples, according to a metric filter. Pure.
 *
 * An event that matches the pattern is one sample, unless it lacks the number or a dimension that
 * the filter selects. Any other event is a sample of the default value, if the filter has one.
 */
#pragma once

#include "proto/cloudwatch.pb-c.h"
#include "proto/logs.pb-c.h"
#include "server/api/logs/pattern.h"
#include "storage/logs/lines.h"

enum {
    FILTERS_PER_GROUP = 100, /* As in AWS, like the next two. */
    FILTER_DIMENSIONS = 3,
    FILTERS_PAGE = 50,
};

/* Return whether `value` is within the range of metric values. */
bool metric_value_in_range(double value);
/* Return false if `text` is not a number in that range. */
bool metric_value_parse(const char *text, double *out);

struct metric_filter;

/* Compile a filter. `record` must have passed validation, and is borrowed until the filter is
 * freed. If `high_resolution`, samples have one-second resolution. Return NULL if this version
 * cannot parse the pattern. The caller frees the result. */
struct metric_filter *metric_filter_new(const Logs__MetricFilter *record, bool high_resolution);
void metric_filter_free(struct metric_filter *filter); /* Accepts NULL. */

/* Return the samples of the lines [from, until), which should be a few hundred at most. Return NULL
 * if there are none, or if should_stop, called before each line, returns true. The caller frees the
 * result. */
Cloudwatch__PutMetricDataRequest *
metric_filter_samples(const struct metric_filter *filter, const struct log_batch *lines,
                      size_t from, size_t until, bool (*should_stop)(void *context), void *context);

SCOPED(struct metric_filter *, metric_filter_free);
