#include "server/api/cloudwatch/metric_list.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/cloudwatch/metric.h"
#include "server/api/kit/page_token.h"
#include "server/api/render.h"

#define LISTING "ListMetrics"

enum {
    RECENT_MS = 3 * 60 * 60 * 1000, /* RecentlyActive PT3H. */
    LISTED_MS = 14 * 24 * 60 * 60 * 1000,
};

bool metric_list_position(const char *token, uint64_t *out_after)
{
    return page_seq(LISTING, token, out_after) == 0;
}

void metric_list_begin(struct metric_list *list, const Cloudwatch__ListMetricsRequest *request,
                       uint64_t now_ms)
{
    uint64_t span_ms = request->recently_active ? RECENT_MS : LISTED_MS;

    *list = (struct metric_list){.request = request,
                                 .since_ms = now_ms > span_ms ? now_ms - span_ms : 0};
    (void)metric_list_position(request->next_token, &list->after);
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

/* Return the index at which a metric with this hash is, or would be inserted. */
static size_t index_of_hash(const struct metric_list *list, uint64_t hash)
{
    size_t low = 0, high = list->count;

    while (low < high) {
        size_t middle = (low + high) / 2;

        if (list->found[middle].hash < hash)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* One more metric than the response holds is kept, to detect that there are more. */
void metric_list_add(struct metric_list *list, const Cloudwatch__Metric *metric, uint64_t newest_ms)
{
    uint64_t hash;
    size_t at;

    if (newest_ms < list->since_ms || !matches(list, metric))
        return;
    hash = metric_hash(metric);
    at = index_of_hash(list, hash);
    if (hash <= list->after || at > METRICS_PER_PAGE ||
        (at < list->count && list->found[at].hash == hash))
        return;
    if (list->count > METRICS_PER_PAGE)
        message_free(&list->found[--list->count].metric->base);
    memmove(&list->found[at + 1], &list->found[at], (list->count - at) * sizeof *list->found);
    list->found[at] =
        (struct listed_metric){hash, (Cloudwatch__Metric *)message_copy(&metric->base)};
    list->count++;
}

void metric_list_end(struct metric_list *list, Cloudwatch__ListMetricsResponse *response)
{
    size_t bytes = 0, count = 0;

    while (count < list->count && count < METRICS_PER_PAGE && bytes < METRIC_LIST_BYTES) {
        Cloudwatch__Metric *metric = list->found[count++].metric;

        bytes += cloudwatch__metric__get_packed_size(metric);
        ADD(response, metrics, metric);
    }
    if (count < list->count)
        response->next_token = page_token_seq(LISTING, list->found[count - 1].hash);
    for (; count < list->count; count++)
        message_free(&list->found[count].metric->base);
    list->count = 0;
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

/* Return the smallest hash at which any page was truncated. Metrics beyond it are not completely
 * known yet. */
static uint64_t truncation_point(const Cloudwatch__ListMetricsResponse *const *pages, size_t count)
{
    uint64_t end = UINT64_MAX, last;

    for (size_t i = 0; i < count; i++)
        if (pages[i] && pages[i]->next_token && metric_list_position(pages[i]->next_token, &last) &&
            last < end)
            end = last;
    return end;
}

static int compare(const void *a, const void *b)
{
    return metric_compare(*(Cloudwatch__Metric *const *)a, *(Cloudwatch__Metric *const *)b);
}

void metric_list_merge(const Cloudwatch__ListMetricsResponse *const *pages, size_t count,
                       Cloudwatch__ListMetricsResponse *out)
{
    const Cloudwatch__ListMetricsRequest all = CLOUDWATCH__LIST_METRICS_REQUEST__INIT;
    struct metric_list *list = mem_new(struct metric_list);
    uint64_t end = truncation_point(pages, count);

    metric_list_begin(list, &all, 0);
    for (size_t i = 0; i < count; i++)
        for (size_t n = 0; pages[i] && n < pages[i]->n_metrics; n++)
            if (is_complete(pages[i]->metrics[n]) && metric_hash(pages[i]->metrics[n]) <= end)
                metric_list_add(list, pages[i]->metrics[n], 0);
    metric_list_end(list, out);
    if (!out->next_token && end != UINT64_MAX)
        out->next_token = page_token_seq(LISTING, end);
    if (out->n_metrics > 1)
        qsort(out->metrics, out->n_metrics, sizeof(Cloudwatch__Metric *), compare);
    free(list);
}
