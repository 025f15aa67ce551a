#include "server/manager/features/scaling/forecast.h"

#include <errno.h>
#include <math.h>

#include "proto/codec/message.h"
#include "server/api/application_autoscaling/names.h"
#include "server/api/application_autoscaling/predictive.h"
#include "server/api/application_autoscaling/tables.h"
#include "server/api/operation.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/features/metrics/metric_reader.h"

enum { MINUTE_S = 60, HOUR_MS = 3600 * 1000, DEFAULT_BUFFER_S = 300 };
enum { DAY_HOURS = 24, WEEK_HOURS = 7 * 24, PAST_HOURS = 14 * 24, FUTURE_HOURS = 48 };

/* Hours are counted from `from_ms`, so the current one is PAST_HOURS. */
struct history {
    uint64_t from_ms;
    double values[PREDICTIVE_ROLES][PAST_HOURS]; /* NAN without data. */
    double tasks_per_load;                       /* Not finite if it is unknown. */
};

/* ---- reading the history */

/* An hour's value is the mean of its minutes, so that sums have the unit of target tracking, and
 * gaps do not lower them. Reading a day at a time bounds the points of an expression. */
static void read_day(struct metrics *metrics, const Scaling__MetricQueries *queries,
                     uint64_t from_ms, double out[DAY_HOURS])
{
    const struct metric_reading reading = {queries->metric_data_queries,
                                           queries->n_metric_data_queries, from_ms,
                                           from_ms + (uint64_t)DAY_HOURS * HOUR_MS};
    scope(metric_points_fini) struct metric_points points = {0};
    double sums[DAY_HOURS] = {0}, counts[DAY_HOURS] = {0};

    (void)metrics_read(metrics, &reading, &points); /* An expression that fails has no data. */
    for (size_t i = 0; i < points.count; i++) {
        uint64_t hour = (points.items[i].at_ms - from_ms) / HOUR_MS;

        if (hour < DAY_HOURS) {
            sums[hour] += points.items[i].value;
            counts[hour]++;
        }
    }
    for (size_t hour = 0; hour < DAY_HOURS; hour++)
        out[hour] = counts[hour] > 0 ? sums[hour] / counts[hour] : (double)NAN;
}

static void read_role(struct metrics *metrics, const char *resource_id,
                      const Scaling__PredictiveMetrics *spec, enum predictive_role role,
                      struct history *history)
{
    Scaling__MetricQueries *queries =
        predictive_queries(predictive_metric_of(spec, role), resource_id);

    for (size_t i = 0; i < queries->n_metric_data_queries; i++)
        if (queries->metric_data_queries[i]->metric_stat)
            SET(queries->metric_data_queries[i]->metric_stat, period, MINUTE_S);
    for (size_t hour = 0; hour < PAST_HOURS; hour += DAY_HOURS)
        read_day(metrics, queries, history->from_ms + hour * HOUR_MS, history->values[role] + hour);
    message_free(&queries->base);
}

static void history_read(struct metrics *metrics, const char *resource_id,
                         const Scaling__PredictiveMetrics *spec, uint64_t wall_ms,
                         struct history *out)
{
    double total_load = 0, total_used = 0;

    out->tasks_per_load = (double)NAN;
    out->from_ms = (wall_ms / HOUR_MS - PAST_HOURS) * HOUR_MS;
    for (enum predictive_role role = 0; role < PREDICTIVE_ROLES; role++)
        read_role(metrics, resource_id, spec, role, out);
    for (size_t hour = 0; hour < PAST_HOURS; hour++) {
        double load = out->values[PREDICTIVE_LOAD][hour];
        double used =
            out->values[PREDICTIVE_SCALING][hour] * out->values[PREDICTIVE_CAPACITY][hour];

        if (isfinite(load + used)) {
            total_load += load;
            total_used += used;
            out->tasks_per_load = total_load > 0 ? total_used / total_load / spec->target_value : 0;
        }
    }
}

/* ---- forecasting. NAN means that there is no forecast. */

static double seasonal_load(const struct history *history, size_t hour, size_t season_hours)
{
    const double *loads = history->values[PREDICTIVE_LOAD];
    double sum = 0, count = 0;

    for (size_t at = hour % season_hours; at < hour && at < PAST_HOURS; at += season_hours)
        if (isfinite(loads[at])) {
            sum += loads[at];
            count++;
        }
    return count > 0 ? sum / count : (double)NAN;
}

static double load_at(const struct history *history, size_t hour)
{
    double weekly = seasonal_load(history, hour, WEEK_HOURS);

    return isnan(weekly) ? seasonal_load(history, hour, DAY_HOURS) : weekly;
}

/* Round up, but ignore the millionth that rounding errors may add. */
static double tasks_at(const struct history *history, size_t hour)
{
    double tasks = load_at(history, hour) * history->tasks_per_load - 1e-6;

    if (!isfinite(tasks))
        return (double)NAN;
    return tasks > 0 ? fmin(ceil(tasks), INT32_MAX) : 0;
}

uint32_t forecast_floor(struct metrics *metrics, const char *resource_id,
                        const Scaling__PredictiveScalingPolicyConfiguration *policy,
                        uint64_t wall_ms)
{
    int32_t buffer_s =
        policy->has_scheduling_buffer_time ? policy->scheduling_buffer_time : DEFAULT_BUFFER_S;
    size_t ahead = (wall_ms % HOUR_MS + (uint64_t)buffer_s * 1000) / HOUR_MS;
    struct history history;

    history_read(metrics, resource_id, policy->metric_specifications[0], wall_ms, &history);
    return (uint32_t)fmax(
        0, fmax(tasks_at(&history, PAST_HOURS), tasks_at(&history, PAST_HOURS + ahead)));
}

/* ---- GetPredictiveScalingForecast */

static void pack_forecast(struct metrics *metrics,
                          const Scaling__GetPredictiveScalingForecastRequest *request,
                          Scaling__PredictiveMetrics *spec, uint64_t wall_ms, struct buffer *out)
{
    enum { HOURS = PAST_HOURS + FUTURE_HOURS };
    Scaling__GetPredictiveScalingForecastResponse response =
        SCALING__GET_PREDICTIVE_SCALING_FORECAST_RESPONSE__INIT;
    Scaling__LoadForecast load = SCALING__LOAD_FORECAST__INIT, *list = &load;
    Scaling__CapacityForecast capacity = SCALING__CAPACITY_FORECAST__INIT;
    double loads[HOURS], tasks[HOURS];
    int64_t times[HOURS];
    struct history history;
    size_t count = 0;

    history_read(metrics, request->resource_id, spec, wall_ms, &history);
    for (size_t hour = 0; hour < HOURS; hour++) {
        times[count] = (int64_t)(history.from_ms + hour * HOUR_MS);
        loads[count] = load_at(&history, hour);
        tasks[count] = tasks_at(&history, hour);
        count += !isnan(tasks[count]) && times[count] >= request->start_time &&
                 times[count] < request->end_time;
    }
    load.n_timestamps = load.n_values = capacity.n_timestamps = capacity.n_values = count;
    load.timestamps = capacity.timestamps = times;
    load.values = loads;
    load.metric_specification = spec;
    capacity.values = tasks;
    response.load_forecast = &list;
    response.n_load_forecast = 1;
    response.capacity_forecast = &capacity;
    SET_TIME(&response, update_time, wall_ms);
    peer_query_pack(&response.base, out);
}

/* *out stays NULL if the service is not a scalable target. */
static int find_target(struct env *env, const char *resource_id, State__Scaling **out)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(scan_fini) struct scan scan = {0};
    const State__Scaling *scaling;
    int r = read_stale(env, &txn);

    if (r < 0)
        return err_up(r);
    for (scan = scan_all(txn, &scaling_table); !*out && scan_next(&scan, &scaling);)
        if (text_equals(resource_id, scaling->resource_id))
            *out = scan_take(&scan);
    return err_up(scan.error);
}

int forecast_query_handler(void *context, const struct peer_query *query, struct buffer *out)
{
    const struct forecast_context *sources = context;
    const Scaling__GetPredictiveScalingForecastRequest *request;
    scope(scaling_record_free) State__Scaling *scaling = NULL;
    scope(message_free) ProtobufCMessage *message = NULL;
    int r;

    if (strcmp(query->action, "AnyScaleFrontendService.GetPredictiveScalingForecast") != 0)
        return -ENOSYS;
    r = sources->metrics ? peer_query_unpack(query, operation_named(query->action), &message)
                         : err_new(-ENOENT);
    if (r < 0 || !message)
        return err_up(r);
    request = (const void *)message;
    r = find_target(sources->env, request->resource_id, &scaling);
    for (size_t i = 0; scaling && i < scaling->n_policies; i++) {
        const State__ScalingPolicy *policy = scaling->policies[i];

        if (policy->predictive && text_equals(request->policy_name, policy->name))
            pack_forecast(sources->metrics, request, policy->predictive->metric_specifications[0],
                          query->at_ms, out);
    }
    return err_up(r);
}
