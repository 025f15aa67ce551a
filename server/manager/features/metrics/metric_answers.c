#include "server/manager/features/metrics/metric_answers.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "proto/metrics.pb-c.h"
#include "server/api/cloudwatch/api.h"
#include "server/api/cloudwatch/data_page.h"
#include "server/api/cloudwatch/metric.h"
#include "server/api/cloudwatch/metric_list.h"
#include "server/api/cloudwatch/query.h"
#include "server/api/cloudwatch/samples.h"
#include "server/base/err.h"
#include "server/manager/features/metrics/metrics.h"
#include "server/manager/features/metrics/missed.h"

/* ---- one handler per operation; `out` is a new message of its finding type */

typedef int operation_handler(struct metrics *metrics, const struct peer_query *query,
                              const void *request, void *out);

static int put_data(struct metrics *metrics, const struct peer_query *query, const void *request,
                    void *out)
{
    Metrics__PutResult *result = out;

    SET(result, dropped, (uint32_t)metrics_put(metrics, request, query->at_ms));
    return 0;
}

static void collect_series(void *context, struct bytes key, uint32_t newest_s)
{
    struct metric_view view;

    if (metric_view(key, &view))
        metric_list_add(context, &view.metric, (uint64_t)newest_s * 1000);
}

static int list(struct metrics *metrics, const struct peer_query *query, const void *request,
                void *out)
{
    struct metric_list found;
    const char *words[METRIC_LIST_WORDS];

    metric_list_begin(&found, request, query->at_ms);
    metric_store_each_with(metrics_store(metrics), words, metric_list_words(&found, words),
                           collect_series, &found);
    metric_list_end(&found, out);
    return 0;
}

static int find_statistics(struct metrics *metrics, const struct peer_query *query,
                           const void *request, void *out)
{
    const Cloudwatch__GetMetricStatisticsRequest *typed_request = request;
    const struct metric_range range =
        metric_range_of((uint64_t)typed_request->start_time, (uint64_t)typed_request->end_time,
                        (uint32_t)typed_request->period, query->at_ms);
    Cloudwatch__Metric metric = CLOUDWATCH__METRIC__INIT;
    const char *unit;

    metric.namespace_ = typed_request->namespace_;
    metric.metric_name = typed_request->metric_name;
    metric.n_dimensions = typed_request->n_dimensions;
    metric.dimensions = typed_request->dimensions;
    for (size_t i = 0; (unit = metric_unit(i)); i++) {
        scope(metric_sets_fini) struct metric_sets sets = {0};

        if (typed_request->unit && strcmp(typed_request->unit, unit) != 0)
            continue;
        metrics_find(metrics, &metric, unit, &range, &sets);
        samples_add(out, 0, unit, &sets);
    }
    return 0;
}

static int find_data(struct metrics *metrics, const struct peer_query *query, const void *request,
                     void *out)
{
    const Cloudwatch__GetMetricDataRequest *typed_request = request;
    struct data_page page;

    data_page_find(typed_request, &page);
    for (size_t i = 0; i < typed_request->n_metric_data_queries; i++) {
        const Cloudwatch__MetricStat *stat = typed_request->metric_data_queries[i]->metric_stat;
        scope(metric_sets_fini) struct metric_sets sets = {0};
        struct metric_statistic statistic;
        struct metric_range range;

        if (!stat || !metric_statistic_parse(stat->stat, &statistic))
            continue;
        range = metric_range_of(page.from_ms, page.to_ms, (uint32_t)stat->period, query->at_ms);
        metrics_find(metrics, stat->metric, stat->unit, &range, &sets);
        metric_sets_aggregate(&sets, range.from_s, range.step_s);
        samples_reduce(&sets, &statistic, 1);
        samples_add(out, (uint32_t)i, NULL, &sets);
    }
    return 0;
}

static const struct {
    const char *operation;
    operation_handler *answer;
} rows[] = {
    {"cloudwatch.PutMetricData", put_data},
    {"cloudwatch.ListMetrics", list},
    {"cloudwatch.GetMetricStatistics", find_statistics},
    {"cloudwatch.GetMetricData", find_data},
};

/* ---- internal queries between managers */

typedef int internal_handler(struct metrics *metrics, const struct peer_query *query,
                             struct buffer *out);

static ProtobufCMessage *unpack(const struct peer_query *query,
                                const ProtobufCMessageDescriptor *type)
{
    return protobuf_c_message_unpack(type, &unpacking, query->request.len, query->request.base);
}

static int store_measured(struct metrics *metrics, const struct peer_query *query,
                          struct buffer *out)
{
    scope(message_free) ProtobufCMessage *request =
        unpack(query, &cloudwatch__put_metric_data_request__descriptor);
    const Cloudwatch__PutMetricDataRequest *samples = (const void *)request;
    size_t dropped;

    (void)out;
    if (!samples)
        return err_new(-EPROTO);
    dropped = metrics_put(metrics, samples, query->at_ms);
    return dropped > 0 && dropped == samples->n_metric_data ? err_new(-ENOSPC) : 0;
}

static int store_table(struct metrics *metrics, const struct peer_query *query, struct buffer *out)
{
    scope(message_free) ProtobufCMessage *table = unpack(query, &metrics__table__descriptor);

    (void)out;
    return table ? err_up(metrics_put_table(metrics, (const void *)table)) : err_new(-EPROTO);
}

static int store_written(struct metrics *metrics, const struct peer_query *query,
                         struct buffer *out)
{
    (void)out;
    return err_up(metrics_put_written(metrics, (uint32_t)(query->at_ms / 1000)));
}

static const struct {
    const char *action;
    internal_handler *answer;
} internal_rows[] = {
    {METRICS_MEASURED, store_measured},
    {METRICS_TABLE, store_table},
    {METRICS_WRITTEN, store_written},
    {METRICS_MISSED, missed_answer},
};

/* ---- dispatch */

static int answer(struct metrics *metrics, const struct peer_query *query,
                  operation_handler *handler, struct buffer *out)
{
    const struct operation *operation = operation_named(query->action);
    scope(message_free) ProtobufCMessage *request = NULL, *finding = NULL;
    int r = peer_query_unpack(query, operation, &request);

    if (r < 0)
        return err_up(r);
    finding = message_new(operation->finding ? operation->finding : operation->response);
    r = handler(metrics, query, request, finding);
    if (r == 0)
        peer_query_pack(finding, out);
    return err_up(r);
}

int metric_query_handler(void *context, const struct peer_query *query, struct buffer *out)
{
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        if (strcmp(rows[i].operation, query->action) == 0)
            return context ? err_up(answer(context, query, rows[i].answer, out)) : err_new(-ENOENT);
    for (size_t i = 0; i < sizeof internal_rows / sizeof *internal_rows; i++)
        if (strcmp(internal_rows[i].action, query->action) == 0)
            return context ? err_up(internal_rows[i].answer(context, query, out))
                           : err_new(-ENOENT);
    return -ENOSYS;
}
