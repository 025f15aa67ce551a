/* Builds the GetMetricStatistics and GetMetricData responses from the samples of all managers. */
#include <math.h>
#include <string.h>

#include "server/api/cloudwatch/api.h"
#include "server/api/cloudwatch/data_page.h"
#include "server/api/cloudwatch/metric.h"
#include "server/api/cloudwatch/query.h"
#include "server/api/cloudwatch/samples.h"

/* ---- GetMetricStatistics */

static void add_number(Cloudwatch__Datapoint *point, const char *name, double value)
{
    Cloudwatch__Number *number = mem_new(Cloudwatch__Number);

    cloudwatch__number__init(number);
    number->key = mem_string(name);
    SET(number, value, value);
    ADD(point, extended_statistics, number);
}

static void set_statistic(const Cloudwatch__GetMetricStatisticsRequest *request,
                          Cloudwatch__Datapoint *point, const char *name,
                          const struct metric_set *set)
{
    struct metric_statistic statistic;
    double value;

    if (!metric_statistic_parse(name, &statistic))
        return;
    metric_statistic_adjust(&statistic, request->namespace_, request->metric_name,
                            (uint32_t)request->period);
    if (!metric_statistic_of(&statistic, set, &value))
        return;
    switch (statistic.kind) {
    case STATISTIC_SAMPLE_COUNT:
        SET(point, sample_count, value);
        return;
    case STATISTIC_AVERAGE:
        SET(point, average, value);
        return;
    case STATISTIC_SUM:
        SET(point, sum, value);
        return;
    case STATISTIC_MINIMUM:
        SET(point, minimum, value);
        return;
    case STATISTIC_MAXIMUM:
        SET(point, maximum, value);
        return;
    case STATISTIC_PERCENTILE:
        add_number(point, name, value);
        return;
    }
}

static void add_datapoint(const Cloudwatch__GetMetricStatisticsRequest *request, const char *unit,
                          const struct metric_set *set,
                          Cloudwatch__GetMetricStatisticsResponse *out)
{
    Cloudwatch__Datapoint *point = mem_new(Cloudwatch__Datapoint);

    cloudwatch__datapoint__init(point);
    SET(point, timestamp, (int64_t)set->at_s * 1000);
    point->unit = mem_string(unit);
    for (size_t i = 0; i < request->n_statistics; i++)
        set_statistic(request, point, request->statistics[i], set);
    for (size_t i = 0; i < request->n_extended_statistics; i++)
        set_statistic(request, point, request->extended_statistics[i], set);
    /* There is no histogram to compute percentiles from. */
    if (request->n_extended_statistics > 0 && point->n_extended_statistics == 0)
        cloudwatch__datapoint__free_unpacked(point, NULL);
    else
        ADD(out, datapoints, point);
}

int render_get_metric_statistics(struct render *render)
{
    const Cloudwatch__GetMetricStatisticsRequest *request = render->request;
    Cloudwatch__GetMetricStatisticsResponse *response = render->response;
    int r = check_manager_responses(render);
    const char *unit;

    response->label = r == 0 ? mem_string(request->metric_name) : NULL;
    for (size_t i = 0; r == 0 && (unit = metric_unit(i)); i++) {
        scope(metric_sets_fini) struct metric_sets sets = {0};

        samples_merge(render->parts, render->part_count, 0, unit, &sets);
        for (size_t n = 0; n < sets.count; n++)
            add_datapoint(request, unit, &sets.items[n], response);
    }
    return r;
}

/* ---- GetMetricData */

/* As in CloudWatch, the label includes the statistic if the request has another statistic of the
 * same metric. The caller frees the result. */
static char *label_of(const Cloudwatch__GetMetricDataRequest *request,
                      const Cloudwatch__MetricDataQuery *query)
{
    const Cloudwatch__MetricStat *own = query->metric_stat;

    if (query->label || !own)
        return mem_string(query->label ? query->label : query->id);
    for (size_t i = 0; i < request->n_metric_data_queries; i++) {
        const Cloudwatch__MetricStat *other = request->metric_data_queries[i]->metric_stat;

        if (other && strcmp(other->stat, own->stat) != 0 &&
            strcmp(other->metric->metric_name, own->metric->metric_name) == 0)
            return mem_format("%s %s", own->metric->metric_name, own->stat);
    }
    return mem_string(own->metric->metric_name);
}

static void add_result(const Cloudwatch__GetMetricDataRequest *request, size_t query,
                       const struct math_series *series, bool is_last,
                       Cloudwatch__GetMetricDataResponse *out)
{
    const Cloudwatch__MetricDataQuery *data_query = request->metric_data_queries[query];
    Cloudwatch__MetricDataResult *result = mem_new(Cloudwatch__MetricDataResult);
    size_t count = series->points.count;
    bool is_ascending = data_is_ascending(request);

    cloudwatch__metric_data_result__init(result);
    result->id = mem_string(data_query->id);
    result->label = label_of(request, data_query);
    result->status_code = mem_string(is_last ? "Complete" : "PartialData");
    result->timestamps = mem_new_array(int64_t, count + 1);
    result->values = mem_new_array(double, count + 1);
    result->n_timestamps = result->n_values = count;
    for (size_t i = 0; i < count; i++) {
        const struct metric_point *point = &series->points.items[is_ascending ? i : count - 1 - i];

        result->timestamps[i] = (int64_t)point->at_ms;
        result->values[i] = point->value;
    }
    ADD(out, metric_data_results, result);
}

/* Merge each query's samples from all managers. */
static struct metric_sets *merge_all(const struct render *render, size_t count)
{
    struct metric_sets *sets = mem_new_array(struct metric_sets, count + 1);

    for (size_t i = 0; i < count; i++)
        samples_merge(render->parts, render->part_count, (uint32_t)i, NULL, &sets[i]);
    return sets;
}

static void add_results(const Cloudwatch__GetMetricDataRequest *request,
                        const struct math_value *values, const struct data_page *page,
                        Cloudwatch__GetMetricDataResponse *response)
{
    for (size_t i = 0; i < request->n_metric_data_queries; i++)
        for (size_t n = 0;
             metric_query_is_returned(request->metric_data_queries[i]) && n < values[i].count; n++)
            add_result(request, i, &values[i].items[n], page->is_last, response);
    response->next_token = data_page_next(page);
}

int render_get_metric_data(struct render *render)
{
    const Cloudwatch__GetMetricDataRequest *request = render->request;
    const struct metric_queries queries = {request->metric_data_queries,
                                           request->n_metric_data_queries};
    struct math_value *values;
    struct metric_sets *sets;
    struct data_page page;
    char *error;
    int r = check_manager_responses(render);

    if (r != 0)
        return render_up(r);
    data_page_find(request, &page);
    sets = merge_all(render, queries.count);
    values = mem_new_array(struct math_value, queries.count + 1);
    error = metric_queries_evaluate(queries, sets, page.from_ms - page.from_ms % 60000, page.to_ms,
                                    values);
    if (error)
        r = render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                          "Error in an expression: %s.", error);
    else
        add_results(request, values, &page, render->response);
    for (size_t i = 0; i < queries.count; i++) {
        math_value_fini(&values[i]);
        metric_sets_fini(&sets[i]);
    }
    free(values);
    free(sets);
    free(error);
    return render_up(r);
}
