#include "server/manager/features/scaling/scaler_backlog.h"

#include <math.h>
#include <string.h>

#include "server/api/cloudwatch/query.h"
#include "server/api/cloudwatch/queue_metrics.h"
#include "server/base/text.h"
#include "server/manager/features/metrics/metrics.h"
#include "server/services/sqs/api/tables.h"

enum { MINUTE_MS = 60000 };

enum kind { OTHER, EXPRESSION, VISIBLE, IN_FLIGHT, DELAYED, RUNNING, DESIRED, PENDING, KINDS };

/* One of a policy's queries. */
struct input {
    enum kind kind;
    double value;
    double in_flight; /* For a queue. */
};

struct reading {
    struct txn *txn;
    const struct backlog_service *service;
    struct metric_queries queries;
    struct input *inputs; /* One for each query. */
    bool has[KINDS];
};

/* ---- what a policy reads */

static bool is_queue_metric(enum kind kind)
{
    return kind == VISIBLE || kind == IN_FLIGHT || kind == DELAYED;
}

static const char *dimension(const Cloudwatch__Metric *metric, const char *name)
{
    for (size_t i = 0; i < metric->n_dimensions; i++)
        if (text_equals(metric->dimensions[i]->name, name))
            return metric->dimensions[i]->value;
    return NULL;
}

static enum kind kind_of(const Cloudwatch__Metric *metric, const struct backlog_service *service)
{
    static const char *const names[KINDS] = {
        [VISIBLE] = QUEUE_METRIC_VISIBLE, [IN_FLIGHT] = QUEUE_METRIC_IN_FLIGHT,
        [DELAYED] = QUEUE_METRIC_DELAYED, [RUNNING] = "RunningTaskCount",
        [DESIRED] = "DesiredTaskCount",   [PENDING] = "PendingTaskCount",
    };
    bool is_for_queue = text_equals(metric->namespace_, QUEUE_METRICS) && metric->n_dimensions == 1;
    bool is_for_service = text_equals(metric->namespace_, METRICS_INSIGHTS) &&
                          metric->n_dimensions == 2 &&
                          text_equals(dimension(metric, "ClusterName"), service->cluster) &&
                          text_equals(dimension(metric, "ServiceName"), service->name);

    for (enum kind kind = VISIBLE; kind < KINDS; kind++)
        if ((is_queue_metric(kind) ? is_for_queue : is_for_service) &&
            text_equals(metric->metric_name, names[kind]))
            return kind;
    return OTHER;
}

/* Returns TABLE_ABSENT if there is no such queue. */
static int read_queue(struct txn *txn, const char *name, struct input *input, struct backlog *sum)
{
    scope(queue_record_free) State__Queue *queue = NULL;
    scope(queue_count_record_free) State__QueueCount *count = NULL;
    int r = table_get(txn, &queue_table, key_text(name), &queue);

    if (r == 0)
        r = table_get_or_new(txn, &queue_count_table, key_number(queue->seq), &count);
    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    input->in_flight = (double)count->in_flight;
    if (input->kind != VISIBLE) {
        input->value = input->kind == IN_FLIGHT ? input->in_flight : (double)count->delayed;
        return 0;
    }
    input->value = (double)count->visible;
    sum->visible += count->visible;
    sum->in_flight += count->in_flight;
    sum->received += count->received;
    return 0;
}

static int read_metric(struct reading *reading, const Cloudwatch__Metric *metric,
                       struct input *input, struct backlog *sum)
{
    const struct backlog_service *service = reading->service;
    const uint32_t tasks[KINDS] = {
        [RUNNING] = service->running, [DESIRED] = service->desired, [PENDING] = service->pending};
    int r = 0;

    input->kind = kind_of(metric, service);
    input->value = tasks[input->kind];
    if (is_queue_metric(input->kind))
        r = read_queue(reading->txn, dimension(metric, QUEUE_METRIC_DIMENSION), input, sum);
    if (r < 0)
        return err_up(r);
    reading->has[r == TABLE_ABSENT ? OTHER : input->kind] = true;
    return 0;
}

/* ---- the policy's expression */

enum assumption { NO_ASSUMPTION = 0, ONE_TASK = 1, ALL_VISIBLE = 2 };

static double assumed_value(const struct reading *reading, const struct input *input,
                            unsigned assumptions)
{
    if ((assumptions & ONE_TASK) && (input->kind == RUNNING || input->kind == DESIRED))
        return fmax(input->value, 1);
    if ((assumptions & ALL_VISIBLE) && input->kind == VISIBLE && !reading->has[IN_FLIGHT])
        return input->value + input->in_flight;
    return input->value;
}

/* Each metric gets one sample, in the first minute of the epoch. Returns NaN if there is no
 * value. */
static double evaluate(const struct reading *reading, unsigned assumptions)
{
    size_t count = reading->queries.count;
    struct metric_sets *sets = mem_new_array(struct metric_sets, count);
    struct math_value *values = mem_new_array(struct math_value, count);
    scope(text_free) char *error = NULL;
    double value = NAN;

    for (size_t i = 0; i < count; i++)
        metric_sets_add_value(&sets[i], 0, assumed_value(reading, &reading->inputs[i], assumptions),
                              1);
    error = metric_queries_evaluate(reading->queries, sets, 0, MINUTE_MS, values);
    for (size_t i = 0; i < count; i++) {
        if (!error && metric_query_is_returned(reading->queries.items[i]) && values[i].count > 0 &&
            values[i].items[0].points.count > 0)
            value = values[i].items[0].points.items[0].value;
        math_value_fini(&values[i]);
        metric_sets_fini(&sets[i]);
    }
    free(values);
    free(sets);
    return value;
}

/* Without tasks an expression may have no value, or be 0 to avoid a division by zero. fmax()
 * ignores NaN. */
static double value_of(const struct reading *reading, bool has_tasks, unsigned assumptions)
{
    double value = evaluate(reading, assumptions);

    return has_tasks ? value : fmax(value, evaluate(reading, assumptions | ONE_TASK));
}

static void compute_value(const struct reading *reading, struct backlog *backlog)
{
    const bool *has = reading->has;
    uint32_t tasks = has[RUNNING] ? reading->service->running : reading->service->desired;
    double value;

    if (!has[VISIBLE] || has[OTHER] || (!has[RUNNING] && !has[DESIRED]))
        return;
    value = value_of(reading, tasks > 0, NO_ASSUMPTION);
    if (isnan(value))
        return;
    backlog->has_value = true;
    backlog->tasks = tasks > 0 ? tasks : 1;
    backlog->value = fmax(value, 0);
    backlog->held_value = fmax(backlog->value, value_of(reading, tasks > 0, ALL_VISIBLE));
}

/* ---- reading a policy */

static int read_queries(struct reading *reading, struct backlog *backlog)
{
    int r = 0;

    reading->inputs = mem_new_array(struct input, reading->queries.count);
    for (size_t i = 0; i < reading->queries.count && r == 0; i++) {
        const Cloudwatch__MetricStat *stat = reading->queries.items[i]->metric_stat;

        reading->inputs[i].kind = EXPRESSION;
        if (stat)
            r = read_metric(reading, stat->metric, &reading->inputs[i], backlog);
    }
    if (r == 0)
        compute_value(reading, backlog);
    free(reading->inputs);
    return err_up(r);
}

int backlog_read(struct txn *txn, const State__ScalingPolicy *policy,
                 const struct backlog_service *service, struct backlog *out)
{
    const Scaling__CustomizedMetricSpecification *metric =
        policy->configuration ? policy->configuration->customized_metric_specification : NULL;
    struct reading reading = {.txn = txn, .service = service};
    struct backlog backlog = {0};
    int r = 0;

    if (metric && metric->n_metrics > 0) {
        reading.queries = (struct metric_queries){metric->metrics, metric->n_metrics};
        r = read_queries(&reading, &backlog);
    } else if (metric) {
        const Cloudwatch__Metric single = {.namespace_ = metric->namespace_,
                                           .metric_name = metric->metric_name,
                                           .dimensions = metric->dimensions,
                                           .n_dimensions = metric->n_dimensions};

        r = read_metric(&reading, &single, &(struct input){0}, &backlog);
    }
    if (r < 0)
        return err_up(r);
    *out = backlog;
    return 0;
}
