/*
 * The queries of GetMetricData and of alarms: metrics and expressions, identified by id. Pure
 * functions.
 */
#pragma once

#include "proto/cloudwatch.pb-c.h"
#include "server/api/cloudwatch/math_value.h"
#include "server/api/validate_check.h"
#include "storage/metrics/set.h"
#include "storage/metrics/store.h"

struct metric_queries {
    Cloudwatch__MetricDataQuery *const *items;
    size_t count;
};

/* Refuse queries with invalid ids, periods, statistics or expressions. `member` is the list's name
 * in the request. */
void check_metric_queries(struct check *check, const char *member, struct metric_queries queries);
/* A period must be 1, 5, 10, 20 or 30 seconds, or whole minutes. */
void check_period(struct check *check, const char *member, int32_t period_s);

/* Return whether the query's data is part of the response. */
static inline bool metric_query_is_returned(const Cloudwatch__MetricDataQuery *query)
{
    return !query->has_return_data || query->return_data;
}

/* Return the range of periods that start in [from_ms, to_ms). Periods are counted from `from_ms`,
 * rounded down to a whole minute; to 5 minutes or an hour if finer data is no longer retained; or
 * to the period, if that is shorter than a minute. */
struct metric_range metric_range_of(uint64_t from_ms, uint64_t to_ms, uint32_t period_s,
                                    uint64_t now_ms);

/* Evaluate all queries whose data is returned, and those that they depend on. `sets` holds each
 * metric query's samples for the range above. `out` receives one value per query, which the caller
 * releases; unneeded ones stay empty. Return NULL, or an error message that the caller frees. */
char *metric_queries_evaluate(struct metric_queries queries, const struct metric_sets *sets,
                              uint64_t from_ms, uint64_t to_ms, struct math_value *out);
