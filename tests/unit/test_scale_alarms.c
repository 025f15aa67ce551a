/* Test how alarm states determine a service's desired count. */
#include <inttypes.h>

#include "proto/limits/cloudwatch.h"
#include "server/api/application_autoscaling/names.h"
#include "server/api/application_autoscaling/tables.h"
#include "server/api/cloudwatch/alarms/tables.h"
#include "server/api/state/tables_write.h"
#include "server/manager/features/scaling/scaler_evaluate.h"
#include "tests/unit/cases.h"
#include "tests/unit/target_world.h"

enum { SECOND = 1000 };

static const struct track_rules rules = {.out_after_ms = 2000, .in_after_ms = 5000};
static struct scale_memory *memory;
static struct usages *usages;
static struct group_traffic *traffic;
static uint64_t service;
static char last_cause[200];
static const char *aggregation; /* MetricAggregationType of the next step policy. */

static void register_target(int min_capacity, int max_capacity)
{
    Scaling__RegisterScalableTargetRequest request =
        SCALING__REGISTER_SCALABLE_TARGET_REQUEST__INIT;
    Command__ChangeScaling body = COMMAND__CHANGE_SCALING__INIT;

    request.resource_id = "service/default/web";
    request.has_min_capacity = request.has_max_capacity = true;
    request.min_capacity = min_capacity;
    request.max_capacity = max_capacity;
    body.request_case = COMMAND__CHANGE_SCALING__REQUEST_REGISTER_SCALABLE_TARGET;
    body.register_scalable_target = &request;
    APPLY(CHANGE_SCALING, change_scaling, &body);
    ck_assert_done();
}

/* Complete the deployment, because nothing is scaled in during one. */
static void end_deployment(void)
{
    State__Deployment *primary = deployment_of(service, 1);

    primary->rollout_state = STATE__ROLLOUT_STATE__ROLLOUT_COMPLETED;
    ck_assert_int_eq(table_put_deployment(w.txn, primary), 0);
    state__deployment__free_unpacked(primary, NULL);
}

static void set_up(void)
{
    world_open();
    create_cluster("default");
    register_definition("web", 512, 100, 0);
    service = create_service("web", "web", 2, 1);
    end_deployment();
    register_target(0, 20);
    memory = scale_memory_new();
    usages = usages_new();
    traffic = group_traffic_new(1000);
}

static void tear_down(void)
{
    scale_memory_free(memory);
    usages_free(usages);
    group_traffic_free(traffic);
    world_close();
}

/* ---- policies and alarms */

static void try_put(Scaling__PutScalingPolicyRequest *request)
{
    Command__ChangeScaling body = COMMAND__CHANGE_SCALING__INIT;

    request->resource_id = "service/default/web";
    body.request_case = COMMAND__CHANGE_SCALING__REQUEST_PUT_SCALING_POLICY;
    body.put_scaling_policy = request;
    APPLY(CHANGE_SCALING, change_scaling, &body);
}

/* Create a policy with one step up to a breach of 10, and another step above that. */
static void put_steps(const char *name, const char *kind, int small, int large, int cooldown_s)
{
    Scaling__StepAdjustment low = SCALING__STEP_ADJUSTMENT__INIT;
    Scaling__StepAdjustment high = SCALING__STEP_ADJUSTMENT__INIT, *steps[] = {&low, &high};
    Scaling__StepScalingPolicyConfiguration config =
        SCALING__STEP_SCALING_POLICY_CONFIGURATION__INIT;
    Scaling__PutScalingPolicyRequest request = SCALING__PUT_SCALING_POLICY_REQUEST__INIT;

    low.has_metric_interval_upper_bound = high.has_metric_interval_lower_bound = true;
    low.metric_interval_upper_bound = high.metric_interval_lower_bound = 10;
    low.has_scaling_adjustment = high.has_scaling_adjustment = true;
    low.scaling_adjustment = small;
    high.scaling_adjustment = large;
    config.adjustment_type = (char *)kind;
    config.metric_aggregation_type = (char *)aggregation;
    config.step_adjustments = steps;
    config.n_step_adjustments = 2;
    config.has_cooldown = true;
    config.cooldown = cooldown_s;
    request.policy_name = (char *)name;
    request.step_scaling_policy_configuration = &config;
    try_put(&request);
    ck_assert_done();
}

static char *policy_arn(const char *name)
{
    State__Settings settings = current_settings();
    State__Scaling *scaling;
    char *arn = NULL;

    ck_assert_int_eq(table_get(w.txn, &scaling_table, key_number(service), &scaling), 0);
    for (size_t i = 0; i < scaling->n_policies; i++)
        if (strcmp(scaling->policies[i]->name, name) == 0)
            arn = scaling_policy_arn(&settings, scaling, scaling->policies[i]);
    state__scaling__free_unpacked(scaling, NULL);
    ck_assert_ptr_nonnull(arn);
    return arn;
}

/* Create an alarm with a threshold of 50 that triggers `policy`. */
static void put_alarm(const char *name, const char *comparison, const char *policy)
{
    Cloudwatch__PutMetricAlarmRequest request = CLOUDWATCH__PUT_METRIC_ALARM_REQUEST__INIT;
    Command__ChangeAlarm body = COMMAND__CHANGE_ALARM__INIT;
    char *arn = policy_arn(policy);

    request.alarm_name = (char *)name;
    request.namespace_ = "App";
    request.metric_name = "Depth";
    request.statistic = "Average";
    request.comparison_operator = (char *)comparison;
    request.has_period = request.has_evaluation_periods = request.has_threshold = true;
    request.period = 60;
    request.evaluation_periods = 1;
    request.threshold = 50;
    request.alarm_actions = &arn;
    request.n_alarm_actions = 1;
    body.request_case = COMMAND__CHANGE_ALARM__REQUEST_PUT_METRIC_ALARM;
    body.put_metric_alarm = &request;
    APPLY(CHANGE_ALARM, change_alarm, &body);
    ck_assert_done();
    free(arn);
}

/* Set an alarm's state, with comma-separated data points. */
static void set_alarm_points(const char *name, const char *state, const char *points)
{
    Cloudwatch__SetAlarmStateRequest request = CLOUDWATCH__SET_ALARM_STATE_REQUEST__INIT;
    Command__ChangeAlarm body = COMMAND__CHANGE_ALARM__INIT;

    request.alarm_name = (char *)name;
    request.state_value = (char *)state;
    request.state_reason = "test";
    request.state_reason_data = mem_format("{\"recentDatapoints\":[%s]}", points);
    body.request_case = COMMAND__CHANGE_ALARM__REQUEST_SET_ALARM_STATE;
    body.set_alarm_state = &request;
    APPLY(CHANGE_ALARM, change_alarm, &body);
    ck_assert_done();
    free(request.state_reason_data);
}

/* Set an alarm's state, with `value` as its latest data point. */
static void set_alarm_state(const char *name, const char *state, double value)
{
    scope(text_free) char *point = mem_format("%g", value);

    set_alarm_points(name, state, point);
}

/* Advance time and run the scaler. Return the count that it sets, or -1 if it sets none. */
static int scale_after(unsigned seconds)
{
    const struct scale_sources sources = {usages, traffic, NULL};
    Command__ScaleService **commands;
    size_t count, policies;
    int to = -1;

    w.now_ms += (uint64_t)seconds * SECOND;
    ck_assert_int_eq(txn_commit(steal(w.txn)), 0);
    ck_assert_int_eq(scale_evaluate(memory, &rules, w.env, &sources, w.now_ms, w.now_ms, &commands,
                                    &count, &policies),
                     0);
    ck_assert_int_eq(env_write(w.env, &w.txn), 0);
    for (size_t i = 0; i < count; i++) {
        to = (int)commands[i]->to;
        snprintf(last_cause, sizeof last_cause, "%s", commands[i]->cause);
        APPLY(SCALE_SERVICE, scale_service, commands[i]);
        ck_assert_done();
        command__scale_service__free_unpacked(commands[i], NULL);
    }
    free(commands);
    return to;
}

/* ---- steps */

TEST(an_alarm_calls_for_more_and_another_for_fewer)
{
    put_steps("more", "ChangeInCapacity", 2, 5, 60);
    put_steps("fewer", "ChangeInCapacity", -1, 0, 60);
    put_alarm("high", "GreaterThanThreshold", "more");
    put_alarm("low", "LessThanThreshold", "fewer");
    ck_assert_int_eq(scale_after(10), -1);
    set_alarm_state("high", "ALARM", 55);
    ck_assert_int_eq(scale_after(1), 4);
    ck_assert_str_eq(last_cause, "monitor alarm high in state ALARM triggered policy more");
    set_alarm_state("high", "OK", 50);
    ck_assert_int_eq(scale_after(100), -1);
    set_alarm_state("low", "ALARM", 40);
    ck_assert_int_eq(scale_after(1), 3);
    ck_assert_int_eq(scale_after(30), -1);
}

/* The larger step starts at 60. */
static const struct {
    const char *type, *points;
    int count;
} aggregations[] = {
    {"Average", "51,65,52", 4},
    {"Maximum", "51,65,52", 7},
    {"Average", "70,55,70", 7},
    {"Minimum", "70,55,70", 4},
};

TEST(the_aggregation_of_points_chooses_the_step, .rows = ROWS(aggregations))
{
    aggregation = aggregations[_i].type;
    put_steps("more", "ChangeInCapacity", 2, 5, 60);
    put_alarm("high", "GreaterThanThreshold", "more");
    set_alarm_points("high", "ALARM", aggregations[_i].points);
    ck_assert_int_eq(scale_after(1), aggregations[_i].count);
}

TEST(within_the_cooldown_only_a_larger_step_counts)
{
    put_steps("more", "ChangeInCapacity", 2, 5, 300);
    put_alarm("high", "GreaterThanThreshold", "more");
    set_alarm_state("high", "ALARM", 55);
    ck_assert_int_eq(scale_after(1), 4);
    set_alarm_state("high", "OK", 50);
    set_alarm_state("high", "ALARM", 56);
    ck_assert_int_eq(scale_after(20), -1);
    set_alarm_state("high", "OK", 50);
    set_alarm_state("high", "ALARM", 65);
    ck_assert_int_eq(scale_after(20), 7); /* Five more than the original two. */
    set_alarm_state("high", "OK", 50);
    set_alarm_state("high", "ALARM", 65);
    ck_assert_int_eq(scale_after(20), -1);
    set_alarm_state("high", "OK", 50);
    w.now_ms += 300 * SECOND;
    set_alarm_state("high", "ALARM", 55);
    ck_assert_int_eq(scale_after(1), 9);
}

TEST(a_service_ends_and_begins_again)
{
    put_steps("none", "ExactCapacity", 0, 0, 0);
    put_steps("some", "ExactCapacity", 3, 3, 0);
    put_alarm("empty", "LessThanThreshold", "none");
    put_alarm("waiting", "GreaterThanThreshold", "some");
    set_alarm_state("empty", "ALARM", 0);
    ck_assert_int_eq(scale_after(1), 0);
    set_alarm_state("empty", "OK", 60);
    set_alarm_state("waiting", "ALARM", 60);
    ck_assert_int_eq(scale_after(1), 3);
}

TEST(of_several_policies_the_largest_count_wins)
{
    put_steps("some", "ChangeInCapacity", 1, 1, 0);
    put_steps("many", "PercentChangeInCapacity", 200, 200, 0);
    put_steps("fewer", "ChangeInCapacity", -1, -1, 0);
    put_alarm("one", "GreaterThanThreshold", "some");
    put_alarm("two", "GreaterThanThreshold", "many");
    put_alarm("three", "GreaterThanThreshold", "fewer");
    set_alarm_state("one", "ALARM", 55);
    set_alarm_state("two", "ALARM", 55);
    set_alarm_state("three", "ALARM", 55);
    ck_assert_int_eq(scale_after(1), 6);
    register_target(0, 7);
    ck_assert_int_eq(scale_after(1), -1);
}

/* ---- customised metrics */

static void try_put_tracking(double target, bool disable_in)
{
    Scaling__CustomizedMetricSpecification metric = SCALING__CUSTOMIZED_METRIC_SPECIFICATION__INIT;
    Scaling__TargetTrackingScalingPolicyConfiguration config =
        SCALING__TARGET_TRACKING_SCALING_POLICY_CONFIGURATION__INIT;
    Scaling__PutScalingPolicyRequest request = SCALING__PUT_SCALING_POLICY_REQUEST__INIT;

    metric.metric_name = "Backlog";
    metric.namespace_ = "App";
    metric.statistic = "Average";
    config.customized_metric_specification = &metric;
    config.has_target_value = config.has_disable_scale_in = true;
    config.target_value = target;
    config.disable_scale_in = disable_in;
    request.policy_name = "own";
    request.target_tracking_scaling_policy_configuration = &config;
    try_put(&request);
}

static void put_tracking(double target, bool disable_in)
{
    try_put_tracking(target, disable_in);
    ck_assert_done();
}

/* Return the name of the policy's high or low alarm. */
static char *own_alarm(bool high)
{
    State__Scaling *scaling;
    char *name;

    ck_assert_int_eq(table_get(w.txn, &scaling_table, key_number(service), &scaling), 0);
    name = scaling_alarm_name(scaling, scaling->policies[0], high);
    state__scaling__free_unpacked(scaling, NULL);
    return name;
}

TEST(a_metric_of_ones_own_is_tracked_by_two_alarms)
{
    scope(text_free) char *high = NULL, *low = NULL;
    State__Alarm *alarm;

    put_tracking(10, false);
    high = own_alarm(true);
    low = own_alarm(false);
    ck_assert_int_eq(table_alarm(w.txn, low, &alarm), 0);
    ck_assert_double_eq_tol(alarm->metric->threshold, 9, 1e-9);
    ck_assert_int_eq(alarm->metric->evaluation_periods, 15);
    state__alarm__free_unpacked(alarm, NULL);
    set_alarm_state(high, "ALARM", 34);
    ck_assert_int_eq(scale_after(1), 7); /* 2 x 34 / 10 */
    set_alarm_state(high, "OK", 10);
    w.now_ms += 600 * SECOND;
    set_alarm_state(low, "ALARM", 5);
    ck_assert_int_eq(scale_after(1), 4); /* 7 x 5 / 10 */
    put_steps("own", "ChangeInCapacity", 1, 1, 0);
    ck_assert_int_eq(table_alarm(w.txn, low, &alarm), TABLE_ABSENT);
    ck_assert_int_eq(table_alarm(w.txn, high, &alarm), TABLE_ABSENT);
}

TEST(scaling_in_may_be_left_to_others)
{
    scope(text_free) char *low = NULL;

    put_tracking(10, true);
    low = own_alarm(false);
    set_alarm_state(low, "ALARM", 5);
    ck_assert_int_eq(scale_after(1), -1);
}

SUITE(.set_up = set_up, .tear_down = tear_down);

/* ---- the limit on alarms */

/* Bypasses APPLY(), which would check all tables after each alarm. */
static void add_alarms(unsigned count)
{
    Cloudwatch__PutMetricAlarmRequest request = CLOUDWATCH__PUT_METRIC_ALARM_REQUEST__INIT;
    Command__ChangeAlarm body = COMMAND__CHANGE_ALARM__INIT;
    Command__Command command = COMMAND__COMMAND__INIT;

    request.namespace_ = "App";
    request.metric_name = "Depth";
    body.request_case = COMMAND__CHANGE_ALARM__REQUEST_PUT_METRIC_ALARM;
    body.put_metric_alarm = &request;
    command.body_case = COMMAND__COMMAND__BODY_CHANGE_ALARM;
    command.change_alarm = &body;
    command.time_ms = w.now_ms;
    while (count-- > 0) {
        scope(text_free) char *name = mem_format("filler-%" PRIu64, w.index);
        uint8_t packed[100];
        size_t len;

        request.alarm_name = name;
        len = command__command__pack(&command, packed);
        w.changes.count = 0;
        command__command_result__free_unpacked(steal(w.result), NULL);
        ck_assert_int_eq(
            apply(w.txn, ++w.index, (struct bytes){packed, len}, &w.changes, &w.result), 0);
        ck_assert_done();
    }
}

static void delete_alarm(char *name)
{
    Cloudwatch__DeleteAlarmsRequest request = CLOUDWATCH__DELETE_ALARMS_REQUEST__INIT;
    Command__ChangeAlarm body = COMMAND__CHANGE_ALARM__INIT;

    request.alarm_names = &name;
    request.n_alarm_names = 1;
    body.request_case = COMMAND__CHANGE_ALARM__REQUEST_DELETE_ALARMS;
    body.delete_alarms = &request;
    APPLY(CHANGE_ALARM, change_alarm, &body);
    ck_assert_done();
}

static void assert_no_space(void)
{
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                      "There are already 5000 alarms, and the limit is 5000.");
}

static void set_up_level_2(void)
{
    world_level = 2;
    set_up();
}

CASE("level 2", .set_up = set_up_level_2, .tear_down = tear_down);

TEST(from_level_3_a_policy_needs_space_only_for_its_missing_alarms, .in = "level 2")
{
    scope(text_free) char *low = NULL;

    put_tracking(10, false);
    low = own_alarm(false);
    add_alarms(LIMIT_ALARMS - 2);
    try_put_tracking(20, false);
    assert_no_space(); /* As in 0.2.0. */

    world_upgrade();
    put_tracking(20, false);
    delete_alarm(low);
    put_tracking(30, false);
    delete_alarm(low);
    add_alarms(1);
    try_put_tracking(40, false);
    assert_no_space(); /* And the high alarm is unchanged, as APPLY() checks. */
}

TEST(a_policy_that_is_refused_for_its_second_alarm_does_not_put_the_first)
{
    Cloudwatch__PutCompositeAlarmRequest composite = CLOUDWATCH__PUT_COMPOSITE_ALARM_REQUEST__INIT;
    Command__ChangeAlarm body = COMMAND__CHANGE_ALARM__INIT;
    scope(text_free) char *low = NULL, *expected = NULL;

    put_tracking(10, false);
    low = own_alarm(false);
    delete_alarm(low);
    composite.alarm_name = low;
    composite.alarm_rule = "TRUE";
    body.request_case = COMMAND__CHANGE_ALARM__REQUEST_PUT_COMPOSITE_ALARM;
    body.put_composite_alarm = &composite;
    APPLY(CHANGE_ALARM, change_alarm, &body);
    ck_assert_done();
    try_put_tracking(20, false); /* APPLY() checks that a refusal changes nothing. */
    expected = mem_format("The alarm %s already exists with a different type.", low);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_VALIDATION, expected);
}
