#include "server/api/cloudwatch/metric_list.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/cloudwatch/metric.h"
#include "server/api/render.h"
#include "server/base/endian.h"

enum {
    RECENT_MS = 3 * 60 * 60 * 1000, /* RecentlyActive PT3H. */
    LISTED_MS = 14 * 24 * 60 * 60 * 1000,
};

static const struct merged_page_format format = {"ListMetrics", .position_len = sizeof(uint64_t)};

bool metric_list_token_is_valid(const char *token)
{
    struct merged_page page;

    return merged_page_open(&page, &format, token, 0);
}

void metric_list_begin(struct metric_list *list, const Cloudwatch__ListMetricsRequest *request,
                       uint64_t now_ms)
{
    uint64_t span_ms = request->recently_active ? RECENT_MS : LISTED_MS;

    *list = (struct metric_list){.request = request,
                                 .since_ms = now_ms > span_ms ? now_ms - span_ms : 0};
    merged_page_open(&list->page, &format, request->next_token, METRICS_PER_PAGE);
}

/* ---- matching */

static bool has_dimension(const Cloudwatch__Metric *metric, const Cloudwatch__DimensionFilter *want)
{
    for (size_t i = 0; i < metric->n_dimensions; i++)
        if (strcmp(metric->dimensions[i]->name, want->name) == 0)
            return !want->value || strcmp(metric->dimensions[i]->value, want->value) == 0;
    return false;
}

static bool matches(const struct metric_list *list, const Cloudwatch__Metric *metric)
{
    const Cloudwatch__ListMetricsRequest *request = list->request;

    if ((request->namespace_ && strcmp(request->namespace_, metric->namespace_) != 0) ||
        (request->metric_name && strcmp(request->metric_name, metric->metric_name) != 0))
        return false;
    for (size_t i = 0; i < request->n_dimensions; i++)
        if (!has_dimension(metric, request->dimensions[i]))
            return false;
    return true;
}

static void add_word(const char **words, size_t *count, const char *word)
{
    if (word && *count < METRIC_LIST_WORDS)
        words[(*count)++] = word;
}

size_t metric_list_words(const struct metric_list *list, const char *out[METRIC_LIST_WORDS])
{
    const Cloudwatch__ListMetricsRequest *request = list->request;
    size_t count = 0;

    for (size_t i = 0; i < request->n_dimensions; i++) {
        add_word(out, &count, request->dimensions[i]->value);
        add_word(out, &count, request->dimensions[i]->name);
    }
    add_word(out, &count, request->metric_name);
    add_word(out, &count, request->namespace_);
    return count;
}

/* ---- the page */

void metric_list_add(struct metric_list *list, const Cloudwatch__Metric *metric, uint64_t newest_ms)
{
    uint8_t hash[sizeof(uint64_t)];

    if (newest_ms < list->since_ms || !matches(list, metric))
        return;
    be64_put(hash, metric_hash(metric));
    if (merged_page_wants(&list->page, hash))
        merged_page_add(&list->page, hash, message_copy(&metric->base));
}

void metric_list_end(struct metric_list *list, Cloudwatch__ListMetricsResponse *response)
{
    Cloudwatch__Metric *metric;
    size_t bytes = 0;

    while (bytes < METRIC_LIST_BYTES && (metric = merged_page_next(&list->page))) {
        bytes += cloudwatch__metric__get_packed_size(metric);
        ADD(response, metrics, metric);
    }
    response->next_token = merged_page_end(&list->page);
}

/* ---- merging the managers' pages */

/* Any member may be missing from a peer's message. */
static bool is_complete(const Cloudwatch__Metric *metric)
{
    for (size_t i = 0; i < metric->n_dimensions; i++)
        if (!metric->dimensions[i]->name || !metric->dimensions[i]->value)
            return false;
    return metric->namespace_ && metric->metric_name;
}

static int compare(const void *a, const void *b)
{
    return metric_compare(*(Cloudwatch__Metric *const *)a, *(Cloudwatch__Metric *const *)b);
}

void metric_list_merge(const Cloudwatch__ListMetricsResponse *const *pages, size_t count,
                       Cloudwatch__ListMetricsResponse *out)
{
    const Cloudwatch__ListMetricsRequest all = CLOUDWATCH__LIST_METRICS_REQUEST__INIT;
    struct metric_list list;
    struct merged_page next;

    metric_list_begin(&list, &all, 0);
    for (size_t i = 0; i < count; i++)
        if (pages[i] && pages[i]->next_token &&
            merged_page_open(&next, &format, pages[i]->next_token, 0))
            merged_page_truncate(&list.page, next.after);
    for (size_t i = 0; i < count; i++)
        for (size_t n = 0; pages[i] && n < pages[i]->n_metrics; n++)
            if (is_complete(pages[i]->metrics[n]))
                metric_list_add(&list, pages[i]->metrics[n], 0);
    metric_list_end(&list, out);
    if (out->n_metrics > 1)
        qsort(out->metrics, out->n_metrics, sizeof(Cloudwatch__Metric *), compare);
}
