/*
 * Lists the metrics that ListMetrics asks for, among the series of one manager.
 *
 * Pages follow each other by the metrics' numbers (metric_number()), of which a manager answers the
 * smallest ones: so what several managers answer can be merged.
 *
 *     metric_list_begin(&list, request, now_ms);
 *     for each series: metric_list_take(&list, metric, newest_ms);
 *     metric_list_end(&list, response);
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/cloudwatch.pb-c.h"

enum {
    METRICS_A_PAGE = 500,          /* As in AWS. */
    METRIC_LIST_BYTES = 512 << 10, /* Texts in one manager's answer, about. */
    METRIC_LIST_WORDS = 22,        /* A namespace, a name, and ten dimensions with values. */
};

struct listed_metric {
    uint64_t number;
    Cloudwatch__Metric *metric;
};

struct metric_list {
    const Cloudwatch__ListMetricsRequest *request;
    uint64_t after;                                 /* Only metrics with greater numbers. */
    uint64_t since_ms;                              /* Only what has had data since. */
    struct listed_metric found[METRICS_A_PAGE + 1]; /* By number. */
    size_t count;
};

/* The number behind which a page begins. False: the token is none of these. */
bool metric_list_position(const char *token, uint64_t *out_after);

/* Borrows the request, which is valid, until metric_list_end(). */
void metric_list_begin(struct metric_list *list, const Cloudwatch__ListMetricsRequest *request,
                       uint64_t now_ms);
/* Texts that every metric that fits has; borrowed from the request. Returns their number. */
size_t metric_list_words(const struct metric_list *list, const char *out[METRIC_LIST_WORDS]);
/* Copies what fits. The same metric may come again, as one that has several units does. */
void metric_list_take(struct metric_list *list, const Cloudwatch__Metric *metric,
                      uint64_t newest_ms);
void metric_list_end(struct metric_list *list, Cloudwatch__ListMetricsResponse *response);

/* Merge these pages into one, which is sorted by names. NULL: a manager did not answer. */
void metric_list_merge(const Cloudwatch__ListMetricsResponse *const *pages, size_t count,
                       Cloudwatch__ListMetricsResponse *out);
