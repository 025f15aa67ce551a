#include "server/manager/metrics/metric_answers.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/err.h"
#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "proto/metrics.pb-c.h"
#include "server/api/cloudwatch/api.h"
#include "server/api/cloudwatch/data_page.h"
#include "server/api/cloudwatch/metric.h"
#include "server/api/cloudwatch/metric_list.h"
#include "server/api/cloudwatch/query.h"
#include "server/api/cloudwatch/samples.h"
#include "server/manager/metrics/metrics.h"
#include "server/manager/metrics/missed.h"

/* ---- each answers one operation: *out is new, and of its finding's type */

typedef int answerer(struct metrics *metrics, const struct question *question, const void *request,
                     void *out);

static int keep(struct metrics *metrics, const struct question *question, const void *request,
                void *out)
{
    (void)out; /* It says that all is kept. */
    return err_up(metrics_keep(metrics, request, question->at_ms));
}

static void take_series(void *context, struct bytes key, uint32_t newest_s)
{
    struct metric_view view;

    if (metric_view(key, &view))
        metric_list_take(context, &view.metric, (uint64_t)newest_s * 1000);
}

static int list(struct metrics *metrics, const struct question *question, const void *request,
                void *out)
{
    struct metric_list *found = mem_new(struct metric_list);
    const char *words[METRIC_LIST_WORDS];

    metric_list_begin(found, request, question->at_ms);
    metric_store_each_with(metrics_store(metrics), words, metric_list_words(found, words),
                           take_series, found);
    metric_list_end(found, out);
    free(found);
    return 0;
}

static int find_statistics(struct metrics *metrics, const struct question *question,
                           const void *request, void *out)
{
    const Cloudwatch__GetMetricStatisticsRequest *asked = request;
    const struct metric_range range =
        metric_range_of((uint64_t)asked->start_time, (uint64_t)asked->end_time,
                        (uint32_t)asked->period, question->at_ms);
    Cloudwatch__Metric metric = CLOUDWATCH__METRIC__INIT;
    const char *unit;

    metric.namespace_ = asked->namespace_;
    metric.metric_name = asked->metric_name;
    metric.n_dimensions = asked->n_dimensions;
    metric.dimensions = asked->dimensions;
    for (size_t i = 0; (unit = metric_unit(i)); i++) {
        scope(metric_sets_fini) struct metric_sets sets = {0};

        if (asked->unit && strcmp(asked->unit, unit) != 0)
            continue;
        metrics_find(metrics, &metric, unit, &range, &sets);
        samples_add(out, 0, unit, &sets);
    }
    return 0;
}

static int find_data(struct metrics *metrics, const struct question *question, const void *request,
                     void *out)
{
    const Cloudwatch__GetMetricDataRequest *asked = request;
    struct data_page page;

    data_page_find(asked, &page);
    for (size_t i = 0; i < asked->n_metric_data_queries; i++) {
        const Cloudwatch__MetricStat *stat = asked->metric_data_queries[i]->metric_stat;
        scope(metric_sets_fini) struct metric_sets sets = {0};
        struct metric_statistic statistic;
        struct metric_range range;

        if (!stat || !metric_statistic_parse(stat->stat, &statistic))
            continue;
        range = metric_range_of(page.from_ms, page.to_ms, (uint32_t)stat->period, question->at_ms);
        metrics_find(metrics, stat->metric, stat->unit, &range, &sets);
        metric_sets_join(&sets, range.from_s, range.step_s);
        samples_reduce(&sets, &statistic, 1);
        samples_add(out, (uint32_t)i, NULL, &sets);
    }
    return 0;
}

static const struct {
    const char *operation;
    answerer *answer;
} rows[] = {
    {"cloudwatch.PutMetricData", keep},
    {"cloudwatch.ListMetrics", list},
    {"cloudwatch.GetMetricStatistics", find_statistics},
    {"cloudwatch.GetMetricData", find_data},
};

/* ---- what managers say among themselves */

typedef int own_answerer(struct metrics *metrics, const struct question *question,
                         struct buffer *out);

static ProtobufCMessage *unpack(const struct question *question,
                                const ProtobufCMessageDescriptor *type)
{
    return protobuf_c_message_unpack(type, &unpacking, question->request.len,
                                     question->request.base);
}

static int keep_measured(struct metrics *metrics, const struct question *question,
                         struct buffer *out)
{
    scope(message_free) ProtobufCMessage *request =
        unpack(question, &cloudwatch__put_metric_data_request__descriptor);

    (void)out;
    return request ? err_up(metrics_keep(metrics, (const void *)request, question->at_ms))
                   : err_new(-EPROTO);
}

static int keep_table(struct metrics *metrics, const struct question *question, struct buffer *out)
{
    scope(message_free) ProtobufCMessage *table = unpack(question, &metrics__table__descriptor);

    (void)out;
    return table ? err_up(metrics_keep_table(metrics, (const void *)table)) : err_new(-EPROTO);
}

static int keep_written(struct metrics *metrics, const struct question *question,
                        struct buffer *out)
{
    (void)out;
    return err_up(metrics_keep_written(metrics, (uint32_t)(question->at_ms / 1000)));
}

static const struct {
    const char *action;
    own_answerer *answer;
} own_rows[] = {
    {METRICS_MEASURED, keep_measured},
    {METRICS_TABLE, keep_table},
    {METRICS_WRITTEN, keep_written},
    {METRICS_MISSED, missed_answer},
};

/* ---- */

static int answer(struct metrics *metrics, const struct question *question, answerer *by,
                  struct buffer *out)
{
    const struct operation *operation = operation_named(question->action);
    scope(message_free) ProtobufCMessage *request = NULL, *finding = NULL;
    int r = question_request(question, operation, &request);

    if (r < 0)
        return err_up(r);
    finding = message_new(operation->finding ? operation->finding : operation->response);
    r = by(metrics, question, request, finding);
    if (r == 0)
        question_answer(finding, out);
    return err_up(r);
}

int metric_answers(void *room, const struct question *question, struct buffer *out)
{
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        if (strcmp(rows[i].operation, question->action) == 0)
            return room ? err_up(answer(room, question, rows[i].answer, out)) : err_new(-ENOENT);
    for (size_t i = 0; i < sizeof own_rows / sizeof *own_rows; i++)
        if (strcmp(own_rows[i].action, question->action) == 0)
            return room ? err_up(own_rows[i].answer(room, question, out)) : err_new(-ENOENT);
    return -ENOSYS;
}
