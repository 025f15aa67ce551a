/*
 * What a metric is: its namespace, its name, and the exact set of its dimensions.
 */
#pragma once

#include "proto/base/bytes.h"
#include "proto/cloudwatch.pb-c.h"
#include "server/api/validate_check.h"

enum {                          /* As in AWS. */
       METRIC_NAME_CHARS = 255, /* Of a namespace, a metric's name and a dimension's. */
       METRIC_VALUE_CHARS = 1024,
       METRIC_DIMENSIONS = 30,
};

/* Dimensions are in the order of their names. */
int metric_compare(const Cloudwatch__Metric *a, const Cloudwatch__Metric *b);

/* A metric's number, which is made of all that it is: two have the same one in 2^64 pairs. Listings
 * go on by it, since a metric's own texts are too long for a token. */
uint64_t metric_number(const Cloudwatch__Metric *metric);

/* Put dimensions into the order of their names, in which they are compared and stored. */
void metric_sort(size_t count, Cloudwatch__Dimension **dimensions);

/* By which the store of samples knows a metric in one unit: all that it is. Its dimensions may be
 * in any order. unit NULL: "None". */
void metric_key(const Cloudwatch__Metric *metric, const char *unit, struct buffer *out);
/* Is it the key of a metric in this namespace that has this dimension? */
bool metric_key_has(struct bytes key, const char *space, const char *dimension);
/* The metric and the unit of a key. They point into it, and into the view itself. */
struct metric_view {
    Cloudwatch__Metric metric;
    const char *unit;
    Cloudwatch__Dimension dimensions[METRIC_DIMENSIONS], *list[METRIC_DIMENSIONS];
};
/* False: it is no metric's key. */
bool metric_view(struct bytes key, struct metric_view *out);

/* Each unit that CloudWatch knows; NULL: there are no more. */
const char *metric_unit(size_t index);

/* Checks of members that several requests have. `of` goes before their names:
 * "MetricData.member.1." or "". An absent namespace or name is fine. */
void check_metric_namespace(struct check *check, const char *name);
void check_metric_name(struct check *check, const char *of, const char *name);
void check_dimensions(struct check *check, const char *of, size_t count,
                      Cloudwatch__Dimension *const *dimensions);
/* NULL is fine. */
void check_unit(struct check *check, const char *of, const char *unit);

/* Refuse: a member that has to be there is not. */
void check_missing(struct check *check, const char *of, const char *member);
