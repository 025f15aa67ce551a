#include "server/manager/features/alarms/alarm_points.h"

#include <errno.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/scope.h"

SCOPED(struct alarm_point *, free);

/* Read a statistic for the periods from `from_ms` on. With a `statistic`, sets the points'
 * `samples`; with NULL, reads the alarm's own statistic and sets their values. */
static int read_into(struct metrics *metrics, const Cloudwatch__PutMetricAlarmRequest *alarm,
                     const struct alarm_plan *plan, uint64_t from_ms, const char *statistic,
                     struct alarm_point *out)
{
    scope(metric_points_fini) struct metric_points points = {0};
    struct metric_reading reading = {.from_ms = from_ms,
                                     .to_ms = from_ms + plan->range * plan->period_ms};
    struct alarm_queries query;
    int r;

    alarm_queries_init(&query, alarm, statistic);
    reading.queries = query.queries;
    reading.query_count = query.count;
    r = metrics_read(metrics, &reading, &points);
    if (r == -EINVAL)
        return ALARM_POINTS_TOO_MANY;
    for (size_t i = 0; i < points.count && r == 0; i++) {
        uint64_t period = points.items[i].at_ms < from_ms
                              ? plan->range
                              : (points.items[i].at_ms - from_ms) / plan->period_ms;
        struct alarm_point *point;

        if (period >= plan->range)
            continue;
        point = &out[plan->range - 1 - period];
        if (statistic) {
            point->samples = points.items[i].value;
        } else {
            point->value = points.items[i].value;
            point->is_present = true;
        }
    }
    return err_up(r);
}

int alarm_points_count(struct metrics *metrics, const Cloudwatch__PutMetricAlarmRequest *alarm,
                       const struct alarm_plan *plan, struct alarm_point *points)
{
    if (alarm->n_metrics > 0)
        return 0;
    return err_up(
        read_into(metrics, alarm, plan, points[plan->range - 1].at_ms, "SampleCount", points));
}

int alarm_points_read(struct metrics *metrics, const Cloudwatch__PutMetricAlarmRequest *alarm,
                      const struct alarm_plan *plan, uint64_t until_ms, struct alarm_point **out)
{
    uint64_t span_ms = plan->range * plan->period_ms;
    uint64_t from_ms = until_ms > span_ms ? until_ms - span_ms : 0;
    scope(free) struct alarm_point *points = mem_new_array(struct alarm_point, plan->range);
    int r;

    for (size_t i = 0; i < plan->range; i++)
        points[i] = (struct alarm_point){.at_ms = from_ms + (plan->range - 1 - i) * plan->period_ms,
                                         .samples = 1};
    r = read_into(metrics, alarm, plan, from_ms, NULL, points);
    if (r == 0 && plan->terms.min_samples > 0)
        r = alarm_points_count(metrics, alarm, plan, points);
    if (r != 0)
        return r < 0 ? err_up(r) : r;
    *out = steal(points);
    return 0;
}
