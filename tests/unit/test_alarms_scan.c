/* Tests alarms and forecasts against a real metrics store, applying the resulting commands. */
#include <ftw.h>
#include <time.h>

#include "proto/codec/json.h"
#include "proto/codec/message.h"
#include "server/api/cloudwatch/alarms/tables.h"
#include "server/base/text.h"
#include "server/manager/features/alarms/alarms_scan.h"
#include "server/manager/features/metrics/metrics.h"
#include "server/manager/features/scaling/forecast.h"
#include "tests/unit/cases.h"
#include "tests/unit/target_world.h"

enum { SECOND = 1000, MINUTE = 60 * SECOND };

static struct alarms_memory *memory;
static struct metrics *metrics;
static char dir[] = "/tmp/alarms-XXXXXX";

static void set_up(void)
{
    struct metrics_config config = {.manager_dir = dir, .max_bytes = 64 << 20};

    world_open();
    w.now_ms = (uint64_t)time(NULL) / 60 * MINUTE; /* Older samples are kept by the hour. */
    strcpy(dir + strlen(dir) - 6, "XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(dir));
    ck_assert_int_eq(metrics_open(&config, &metrics), 0);
    memory = alarms_memory_new();
}

static int remove_one(const char *path, const struct stat *status, int kind, struct FTW *walk)
{
    (void)status, (void)kind, (void)walk;
    return remove(path);
}

static void tear_down(void)
{
    alarms_memory_free(memory);
    metrics_close(metrics);
    nftw(dir, remove_one, 8, FTW_DEPTH | FTW_PHYS);
    world_close();
}

/* ---- samples and alarms */

/* Store a metric value in the previous minute, or `minutes_ago` minutes before that. */
static void put_sample(const char *name, double value, unsigned minutes_ago)
{
    Cloudwatch__MetricDatum datum = CLOUDWATCH__METRIC_DATUM__INIT, *data[] = {&datum};
    Cloudwatch__PutMetricDataRequest request = CLOUDWATCH__PUT_METRIC_DATA_REQUEST__INIT;

    datum.metric_name = (char *)name;
    datum.has_value = datum.has_timestamp = true;
    datum.value = value;
    datum.timestamp = (int64_t)(w.now_ms - (minutes_ago + 1) * (uint64_t)MINUTE + 20 * SECOND);
    request.namespace_ = "App";
    request.metric_data = data;
    request.n_metric_data = 1;
    ck_assert_uint_eq(metrics_put(metrics, &request, w.now_ms), 0);
}

static Cloudwatch__PutMetricAlarmRequest alarm_of(int periods)
{
    Cloudwatch__PutMetricAlarmRequest request = CLOUDWATCH__PUT_METRIC_ALARM_REQUEST__INIT;

    request.alarm_name = "deep";
    request.comparison_operator = "GreaterThanThreshold";
    request.has_evaluation_periods = request.has_threshold = true;
    request.evaluation_periods = periods;
    request.threshold = 10;
    return request;
}

static void put(Cloudwatch__PutMetricAlarmRequest *request)
{
    Command__ChangeAlarm body = COMMAND__CHANGE_ALARM__INIT;

    body.request_case = COMMAND__CHANGE_ALARM__REQUEST_PUT_METRIC_ALARM;
    body.put_metric_alarm = request;
    APPLY(CHANGE_ALARM, change_alarm, &body);
    ck_assert_done();
}

static void put_simple(int periods)
{
    Cloudwatch__PutMetricAlarmRequest request = alarm_of(periods);

    request.namespace_ = "App";
    request.metric_name = "Depth";
    request.statistic = "Average";
    request.has_period = true;
    request.period = 60;
    put(&request);
}

static State__Alarm *get_alarm(void)
{
    State__Alarm *alarm;

    ck_assert_int_eq(table_alarm(w.txn, "deep", &alarm), 0);
    return alarm;
}

/* Evaluate the alarms and apply the results. Return the number of alarms that changed. */
static size_t evaluate_alarms(void)
{
    Command__MoveAlarm **moves;
    size_t count;

    ck_assert_int_eq(txn_commit(steal(w.txn)), 0);
    ck_assert_int_eq(alarms_scan(memory, w.env, metrics, w.now_ms, &moves, &count), 0);
    ck_assert_int_eq(env_write(w.env, &w.txn), 0);
    for (size_t i = 0; i < count; i++) {
        Command__ChangeAlarm body = COMMAND__CHANGE_ALARM__INIT;

        body.request_case = COMMAND__CHANGE_ALARM__REQUEST_MOVE_ALARM;
        body.move_alarm = moves[i];
        APPLY(CHANGE_ALARM, change_alarm, &body);
        ck_assert_done();
        command__move_alarm__free_unpacked(moves[i], NULL);
    }
    free(moves);
    return count;
}

static void expect(State__AlarmState state, const char *reason)
{
    State__Alarm *alarm = get_alarm();

    ck_assert_int_eq(alarm->state, state);
    ck_assert_msg(strstr(alarm->reason, reason) != NULL, "%s", alarm->reason);
    state__alarm__free_unpacked(alarm, NULL);
}

/* ---- cases */

TEST(samples_put_an_alarm_into_its_state)
{
    State__Alarm *alarm;

    put_simple(2);
    ck_assert_uint_eq(evaluate_alarms(), 0); /* There are no samples yet. */
    put_sample("Depth", 11, 1);
    put_sample("Depth", 12.5, 0);
    ck_assert_uint_eq(evaluate_alarms(), 1);
    expect(STATE__ALARM_STATE__ALARM_ALARM, "Threshold Crossed: 2 datapoints [12.5 (");
    expect(STATE__ALARM_STATE__ALARM_ALARM, "), 11.0 (");
    expect(STATE__ALARM_STATE__ALARM_ALARM, ")] were greater than the threshold (10.0).");
    alarm = get_alarm();
    ck_assert_ptr_nonnull(strstr(alarm->reason_data, "\"recentDatapoints\":[11.0,12.5]"));
    ck_assert_ptr_nonnull(strstr(alarm->reason_data, "\"sampleCount\":1.0,\"value\":12.5"));
    state__alarm__free_unpacked(alarm, NULL);
    ck_assert_uint_eq(evaluate_alarms(), 0);
    w.now_ms += MINUTE;
    put_sample("Depth", 3, 0);
    ck_assert_uint_eq(evaluate_alarms(), 1);
    expect(STATE__ALARM_STATE__ALARM_OK, "1 datapoint [3.0 (");
    expect(STATE__ALARM_STATE__ALARM_OK, ")] was not greater than the threshold (10.0).");
    w.now_ms += 10 * MINUTE;
    ck_assert_uint_eq(evaluate_alarms(), 1);
    expect(STATE__ALARM_STATE__ALARM_INSUFFICIENT_DATA,
           "Insufficient Data: 2 datapoints were unknown.");
}

TEST(datapoints_to_alarm_needs_only_some_of_the_periods)
{
    Cloudwatch__PutMetricAlarmRequest request = alarm_of(3);

    request.namespace_ = "App";
    request.metric_name = "Depth";
    request.extended_statistic = "p90";
    request.has_period = request.has_datapoints_to_alarm = true;
    request.period = 60;
    request.datapoints_to_alarm = 2;
    request.treat_missing_data = "breaching";
    put(&request);
    put_sample("Depth", 11, 2);
    put_sample("Depth", 3, 1);
    put_sample("Depth", 12, 0);
    ck_assert_uint_eq(evaluate_alarms(), 1);
    expect(STATE__ALARM_STATE__ALARM_ALARM,
           "Threshold Crossed: 2 out of the last 3 datapoints [12");
    expect(STATE__ALARM_STATE__ALARM_ALARM, "(minimum 2 datapoints for OK -> ALARM transition).");
    w.now_ms += 10 * MINUTE;
    put_sample("Depth", 1, 0);
    put_sample("Depth", 1, 1);
    ck_assert_uint_eq(evaluate_alarms(), 1);
    expect(STATE__ALARM_STATE__ALARM_OK, "2 datapoints [1");
    expect(STATE__ALARM_STATE__ALARM_OK, " and 1 missing datapoint was treated as [Breaching].");
    w.now_ms += 10 * MINUTE;
    ck_assert_uint_eq(evaluate_alarms(), 1);
    expect(STATE__ALARM_STATE__ALARM_ALARM,
           "Threshold Crossed: no datapoints were received for 3 periods and 3 missing datapoints "
           "were treated as [Breaching].");
}

/* The sample has no dimension and no unit. */
static const struct {
    const char *dimension, *unit;
    size_t changes;
} narrowed[] = {{NULL, NULL, 1}, {"Queue", NULL, 0}, {NULL, "Seconds", 0}};

TEST(an_alarm_sees_only_samples_of_its_dimensions_and_unit, .rows = ROWS(narrowed))
{
    Cloudwatch__PutMetricAlarmRequest request = alarm_of(1);
    Cloudwatch__Dimension dimension = CLOUDWATCH__DIMENSION__INIT, *dimensions[] = {&dimension};

    dimension.name = dimension.value = (char *)narrowed[_i].dimension;
    request.dimensions = dimensions;
    request.n_dimensions = dimension.name ? 1 : 0;
    request.unit = (char *)narrowed[_i].unit;
    request.namespace_ = "App";
    request.metric_name = "Depth";
    request.statistic = "Sum";
    request.has_period = true;
    request.period = 60;
    put(&request);
    put_sample("Depth", 11, 0);
    ck_assert_uint_eq(evaluate_alarms(), narrowed[_i].changes);
}

TEST(a_late_sample_counts_within_its_minute)
{
    put_simple(1);
    ck_assert_uint_eq(evaluate_alarms(), 0);
    w.now_ms += 10 * SECOND;
    put_sample("Depth", 11, 0);
    ck_assert_uint_eq(evaluate_alarms(), 1);
    expect(STATE__ALARM_STATE__ALARM_ALARM, "");
}

TEST(a_manually_set_state_lasts_until_the_next_evaluation)
{
    Cloudwatch__SetAlarmStateRequest request = CLOUDWATCH__SET_ALARM_STATE_REQUEST__INIT;
    Command__ChangeAlarm body = COMMAND__CHANGE_ALARM__INIT;

    put_simple(1);
    put_sample("Depth", 1, 0);
    ck_assert_uint_eq(evaluate_alarms(), 1);
    ck_assert_uint_eq(evaluate_alarms(), 0);
    request.alarm_name = "deep";
    request.state_value = "ALARM";
    request.state_reason = "test";
    body.request_case = COMMAND__CHANGE_ALARM__REQUEST_SET_ALARM_STATE;
    body.set_alarm_state = &request;
    APPLY(CHANGE_ALARM, change_alarm, &body);
    ck_assert_done();
    expect(STATE__ALARM_STATE__ALARM_ALARM, "test");
    ck_assert_uint_eq(evaluate_alarms(), 1);
    expect(STATE__ALARM_STATE__ALARM_OK, "");
}

TEST(an_alarm_may_watch_an_expression)
{
    Cloudwatch__PutMetricAlarmRequest request = alarm_of(1);
    Cloudwatch__Metric metrics_of[2] = {CLOUDWATCH__METRIC__INIT, CLOUDWATCH__METRIC__INIT};
    Cloudwatch__MetricStat stats[2] = {CLOUDWATCH__METRIC_STAT__INIT,
                                       CLOUDWATCH__METRIC_STAT__INIT};
    Cloudwatch__MetricDataQuery queries[3], *list[] = {&queries[0], &queries[1], &queries[2]};

    for (int i = 0; i < 3; i++) {
        cloudwatch__metric_data_query__init(&queries[i]);
        queries[i].id = (char *[]){"all", "tasks", "each"}[i];
        queries[i].has_return_data = true;
        queries[i].return_data = i == 2;
        if (i == 2)
            break;
        metrics_of[i].namespace_ = "App";
        metrics_of[i].metric_name = (char *[]){"Depth", "Tasks"}[i];
        stats[i].metric = &metrics_of[i];
        stats[i].has_period = true;
        stats[i].period = 60;
        stats[i].stat = "Maximum";
        queries[i].metric_stat = &stats[i];
    }
    queries[2].expression = "all/tasks";
    request.metrics = list;
    request.n_metrics = 3;
    put(&request);
    put_sample("Depth", 40, 0);
    put_sample("Tasks", 2, 0);
    ck_assert_uint_eq(evaluate_alarms(), 1);
    expect(STATE__ALARM_STATE__ALARM_ALARM, "[20.0 (");
    w.now_ms += MINUTE;
    put_sample("Depth", 40, 0);
    put_sample("Tasks", 5, 0);
    ck_assert_uint_eq(evaluate_alarms(), 1);
    expect(STATE__ALARM_STATE__ALARM_OK, "[8.0 (");
}

#define TEN(id)    id "," id "," id "," id "," id "," id "," id "," id "," id "," id
#define THIRTY(id) "[" TEN(id) "," TEN(id) "," TEN(id) "]"

static const char *const treatments[] = {"notBreaching", "breaching", "ignore", "missing"};

/* 900 series with a day of one-minute points exceed the limit for an expression. */
TEST(an_alarm_that_needs_too_many_points_has_insufficient_data, .rows = ROWS(treatments))
{
    Cloudwatch__PutMetricAlarmRequest request = alarm_of(1440);
    Cloudwatch__Metric metric = CLOUDWATCH__METRIC__INIT;
    Cloudwatch__MetricStat stat = CLOUDWATCH__METRIC_STAT__INIT;
    Cloudwatch__MetricDataQuery queries[4], *list[4];

    for (int i = 0; i < 4; i++) {
        cloudwatch__metric_data_query__init(list[i] = &queries[i]);
        queries[i].id = (char *[]){"m", "a", "b", "c"}[i];
        queries[i].expression =
            (char *[]){NULL, "FILL(m, 0)", THIRTY("a"), "MAX(" THIRTY("b") ")"}[i];
        queries[i].has_return_data = true;
        queries[i].return_data = i == 3;
    }
    metric.namespace_ = "App";
    metric.metric_name = "Depth";
    stat.metric = &metric;
    stat.has_period = true;
    stat.period = 60;
    stat.stat = "Maximum";
    queries[0].metric_stat = &stat;
    request.metrics = list;
    request.n_metrics = 4;
    request.treat_missing_data = (char *)treatments[_i];
    put(&request);
    put_sample("Depth", 40, 0);
    ck_assert_uint_eq(evaluate_alarms(), 1);
    expect(STATE__ALARM_STATE__ALARM_INSUFFICIENT_DATA, "needs too many points");
    w.now_ms += MINUTE;
    ck_assert_uint_eq(evaluate_alarms(), 0);
}

TEST(a_manager_that_may_lack_samples_changes_no_alarm)
{
    Command__MoveAlarm **moves;
    size_t count;

    put_simple(1);
    put_sample("Depth", 11, 0);
    ck_assert_uint_eq(evaluate_alarms(), 1);
    w.now_ms += 10 * MINUTE;
    metrics_set_caught_up(metrics, 0);
    ck_assert_int_eq(txn_commit(steal(w.txn)), 0);
    ck_assert_int_eq(alarms_scan(memory, w.env, metrics, w.now_ms, &moves, &count),
                     ALARMS_SCAN_LATER);
    ck_assert_uint_eq(count, 0);
    ck_assert_int_eq(env_write(w.env, &w.txn), 0);
    metrics_set_caught_up(metrics, UINT64_MAX);
    ck_assert_uint_eq(evaluate_alarms(), 1);
}

/* ---- forecasts */

static uint32_t floor_with_buffer(int buffer_s)
{
    const char *depth = "{\"MetricDataQueries\":[{\"Id\":\"m\",\"MetricStat\":{\"Stat\":\"Sum\","
                        "\"Metric\":{\"Namespace\":\"App\",\"MetricName\":\"Depth\"}}}]}";
    scope(text_free) char *text =
        mem_format("{\"SchedulingBufferTime\":%d,\"MetricSpecifications\":[{\"TargetValue\":2,"
                   "\"CustomizedLoadMetricSpecification\":%s,"
                   "\"CustomizedScalingMetricSpecification\":%s,"
                   "\"CustomizedCapacityMetricSpecification\":%s}]}",
                   buffer_s, depth, depth, depth);
    scope(message_free) ProtobufCMessage *policy = NULL;
    Command__Problem *problem = NULL;

    ck_assert_int_eq(json_parse(&scaling__predictive_scaling_policy_configuration__descriptor,
                                text_bytes(text), &policy, &problem),
                     0);
    return forecast_floor(metrics, "service/default/web", (const void *)policy, w.now_ms);
}

TEST(a_forecast_acts_early_by_its_buffer_time)
{
    put_sample("Depth", 4, 23 * 60 - 1); /* Yesterday, in the hour that comes next. */
    ck_assert_uint_eq(floor_with_buffer(0), 0);
    ck_assert_uint_eq(floor_with_buffer(3600), 8);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
