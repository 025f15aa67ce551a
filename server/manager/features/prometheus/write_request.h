/*
 * Encodes one minute of CloudWatch points as Prometheus remote write 1.0 requests, under the names
 * that Prometheus's cloudwatch_exporter uses:
 *
 *     aws_ecs_cpuutilization_average{cluster_name="default",job="cais",unit="Percent"}
 *
 * A metric becomes one series per statistic. Durations also get three percentiles. Per-task metrics
 * get only the average, since each is one sample.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "scheduler/view/textmap.h"
#include "server/base/bytes.h"
#include "storage/metrics/set.h"

/* Set `job` and `at_ms`, and zero the rest. */
struct write_request {
    const char *job; /* The value of the job label. Borrowed. */
    uint64_t at_ms;  /* The time of all samples. */

    struct buffer packed; /* A prometheus.WriteRequest. */
    size_t sample_count;  /* Samples in `packed`. */
    struct textmap names; /* Digests of all added metrics, including those before a clear. */
};

/* Add a metric's point. Keys not made by metric_key() are skipped. If `set` is NULL, the metric has
 * ended and its series are marked stale. Return false if another added metric has the same name and
 * labels, since a receiver would refuse both. */
bool write_request_add(struct write_request *request, struct bytes key,
                       const struct metric_set *set);

/* Start the next request for the same minute. */
void write_request_clear(struct write_request *request);

void write_request_fini(struct write_request *request);
static inline void write_request_fini_scoped(struct write_request *request)
{
    write_request_fini(request);
}
