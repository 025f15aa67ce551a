/*
 * Converts a PutMetricData request to sample sets.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/cloudwatch.pb-c.h"
#include "storage/metrics/set.h"

/* Return the index of the first datum more than two weeks in the past or two hours in the future,
 * or the number of data if there is none. A request with such a datum is not stored at all. */
size_t metric_data_first_out_of_range(const Cloudwatch__PutMetricDataRequest *request,
                                      uint64_t now_ms);

/* Append the datum's samples as one set. `now_ms` is used if the datum has no timestamp. */
void metric_datum_set(const Cloudwatch__MetricDatum *datum, uint64_t now_ms,
                      struct metric_sets *out);

/* Return whether the datum has everything that a key needs. Data from peers is not trusted to be
 * complete. */
bool metric_datum_is_complete(const Cloudwatch__MetricDatum *datum);
