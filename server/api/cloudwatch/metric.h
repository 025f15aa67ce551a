/*
 * A metric's identity: its namespace, its name, and the exact set of its dimensions.
 */
#pragma once

#include "proto/cloudwatch.pb-c.h"
#include "server/api/validate_check.h"
#include "server/base/bytes.h"

enum {                          /* As in AWS. */
       METRIC_NAME_CHARS = 255, /* Limit for a namespace, a metric name and a dimension name. */
       METRIC_VALUE_CHARS = 1024,
       METRIC_DIMENSIONS = 30,
};

/* The dimensions must be sorted by name. */
int metric_compare(const Cloudwatch__Metric *a, const Cloudwatch__Metric *b);

/* Return a 64-bit hash of the metric's identity; one in 2^64 pairs collides. Page tokens use it,
 * because a metric's strings are too long for a token. */
uint64_t metric_hash(const Cloudwatch__Metric *metric);

/* Sort dimensions by name, the order in which they are compared and stored. */
void metric_sort_dimensions(size_t count, Cloudwatch__Dimension **dimensions);

/* Append the sample store's key for a metric in one unit. The key contains the metric's whole
 * identity. Dimensions may be in any order. A NULL `unit` means "None". */
void metric_key(const Cloudwatch__Metric *metric, const char *unit, struct buffer *out);
/* Return whether `key` belongs to a metric in this namespace that has this dimension. */
bool metric_key_has(struct bytes key, const char *namespace_name, const char *dimension);
/* A decoded key. Its pointers point into the key and into the view itself. */
struct metric_view {
    Cloudwatch__Metric metric;
    const char *unit;
    Cloudwatch__Dimension dimensions[METRIC_DIMENSIONS], *list[METRIC_DIMENSIONS];
};
/* Return false if `key` is not a metric key. */
bool metric_view(struct bytes key, struct metric_view *out);

/* Enumerate CloudWatch's units. Return NULL after the last. */
const char *metric_unit(size_t index);

/* Checks of members shared by several requests. `prefix` goes before member names in messages:
 * "MetricData.member.1." or "". A NULL namespace or name is accepted. */
void check_metric_namespace(struct check *check, const char *name);
void check_metric_name(struct check *check, const char *prefix, const char *name);
void check_dimensions(struct check *check, const char *prefix, size_t count,
                      Cloudwatch__Dimension *const *dimensions);
/* A NULL unit is accepted. */
void check_unit(struct check *check, const char *prefix, const char *unit);

/* Refuse the request because a required member is missing. */
void check_missing(struct check *check, const char *prefix, const char *member);
