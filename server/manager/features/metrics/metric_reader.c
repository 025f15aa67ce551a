#include "server/manager/features/metrics/metric_reader.h"

#include <errno.h>

#include "server/api/cloudwatch/query.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/manager/core_loop.h"
#include "server/manager/features/metrics/metrics.h"

/* Move the points of the query that returns data to `out`. */
static void take_points(const struct metric_reading *reading, struct math_value *values,
                        struct metric_points *out)
{
    for (size_t i = 0; i < reading->query_count; i++)
        if (metric_query_is_returned(reading->queries[i]) && values[i].count > 0) {
            *out = values[i].items[0].points;
            values[i].items[0].points = (struct metric_points){0};
            return;
        }
}

int metrics_read(struct metrics *metrics, const struct metric_reading *reading,
                 struct metric_points *out)
{
    const struct metric_queries queries = {reading->queries, reading->query_count};
    struct metric_sets *sets = mem_new_array(struct metric_sets, queries.count + 1);
    struct math_value *values = mem_new_array(struct math_value, queries.count + 1);
    uint64_t from_ms = reading->from_ms;
    scope(text_free) char *error = NULL;

    for (size_t i = 0; i < queries.count; i++) {
        const Cloudwatch__MetricStat *stat = queries.items[i]->metric_stat;
        struct metric_range range;

        if (!stat)
            continue;
        range = metric_range_of(reading->from_ms, reading->to_ms, (uint32_t)stat->period,
                                core_loop_wall_ms());
        from_ms = (uint64_t)range.from_s * 1000;
        metrics_find(metrics, stat->metric, stat->unit, &range, &sets[i]);
        metric_sets_aggregate(&sets[i], range.from_s, range.step_s);
    }
    error = metric_queries_evaluate(queries, sets, from_ms, reading->to_ms, values);
    if (!error)
        take_points(reading, values, out);
    for (size_t i = 0; i < queries.count; i++) {
        math_value_fini(&values[i]);
        metric_sets_fini(&sets[i]);
    }
    free(values);
    free(sets);
    return error ? err_new(-EINVAL) : 0;
}
