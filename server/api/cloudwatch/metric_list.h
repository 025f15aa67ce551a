/*
 * Collects the metrics that match a ListMetrics request from one manager's series.
 *
 * Pages are ordered by metric_hash(), and each manager returns the metrics with the smallest
 * hashes, so the responses of several managers can be merged.
 *
 *     metric_list_begin(&list, request, now_ms);
 *     for each series: metric_list_add(&list, metric, newest_ms);
 *     metric_list_end(&list, response);
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/cloudwatch.pb-c.h"
#include "server/api/kit/merged_page.h"

enum {
    METRICS_PER_PAGE = 500,        /* As in AWS. */
    METRIC_LIST_BYTES = 512 << 10, /* Approximate size limit of one manager's response. */
    METRIC_LIST_WORDS = 22,        /* A namespace, a name, and ten dimensions with values. */
};

struct metric_list {
    const Cloudwatch__ListMetricsRequest *request;
    uint64_t since_ms;       /* Match only metrics with data since this time. */
    struct merged_page page; /* Of metrics, by hash. */
};

bool metric_list_token_is_valid(const char *token);

/* Borrows `request`, which must have been validated, until metric_list_end(). */
void metric_list_begin(struct metric_list *list, const Cloudwatch__ListMetricsRequest *request,
                       uint64_t now_ms);
/* Get strings that every matching metric contains, borrowed from the request. Return their
 * count. */
size_t metric_list_words(const struct metric_list *list, const char *out[METRIC_LIST_WORDS]);
/* Copy the metric if it matches. The same metric may be passed again, for example when it has
 * several units. */
void metric_list_add(struct metric_list *list, const Cloudwatch__Metric *metric,
                     uint64_t newest_ms);
void metric_list_end(struct metric_list *list, Cloudwatch__ListMetricsResponse *response);

/* Merge pages into one, sorted by name. A NULL page stands for a manager that did not respond. */
void metric_list_merge(const Cloudwatch__ListMetricsResponse *const *pages, size_t count,
                       Cloudwatch__ListMetricsResponse *out);
