/*
 * Exchange of samples between managers (proto/metrics.proto): each packs what its store has for a
 * request, and the manager that received the request merges the results.
 */
#pragma once

#include "proto/cloudwatch.pb-c.h"
#include "proto/metrics.pb-c.h"
#include "server/api/cloudwatch/statistic.h"
#include "server/api/render.h"
#include "storage/metrics/set.h"

/* Clear the fields of the sets that these statistics do not need, so that they are not sent. */
void samples_reduce(struct metric_sets *sets, const struct metric_statistic *statistics,
                    size_t count);

/* Add a query's sets in this unit, or in all units if `unit` is NULL. Does nothing if there are no
 * sets. */
void samples_add(Metrics__Samples *samples, uint32_t query, const char *unit,
                 const struct metric_sets *sets);

/* Append all managers' data for a query in this unit. Each period is taken from the manager with
 * the most samples. Unreadable data is skipped. */
void samples_merge(const struct manager_part *parts, size_t count, uint32_t query, const char *unit,
                   struct metric_sets *out);
