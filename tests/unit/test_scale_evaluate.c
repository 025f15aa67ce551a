/* Test how usage reports from workers determine a service's desired count. */
#include "proto/limits/scaling.h"
#include "server/api/application_autoscaling/names.h"
#include "server/api/application_autoscaling/tables.h"
#include "server/api/state/tables_write.h"
#include "server/manager/features/scaling/scaler_evaluate.h"
#include "tests/unit/cases.h"
#include "tests/unit/fake_traffic.h"
#include "tests/unit/fake_usage.h"
#include "tests/unit/target_world.h"

static const struct track_rules rules = {
    .out_after_ms = 2000, .in_after_ms = 5000, .warm_up_ms = 40000};
enum { OTHER_SEQ = 3 };
static struct scale_memory *memory;
static uint64_t service, now_ms, cpu_ms, requests;
static char last_cause[200];
static uint32_t running; /* Running count in the tables; only two tasks report usage. */

#define LABEL "app/lb/00000000000000ff/targetgroup/web/0000000000000001"

static void register_suspended(int min_capacity, int max_capacity,
                               Scaling__SuspendedState *suspended)
{
    Scaling__RegisterScalableTargetRequest request =
        SCALING__REGISTER_SCALABLE_TARGET_REQUEST__INIT;
    Command__ChangeScaling body = COMMAND__CHANGE_SCALING__INIT;

    request.resource_id = "service/default/web";
    request.has_min_capacity = request.has_max_capacity = true;
    request.min_capacity = min_capacity;
    request.max_capacity = max_capacity;
    request.suspended_state = suspended;
    body.request_case = COMMAND__CHANGE_SCALING__REQUEST_REGISTER_SCALABLE_TARGET;
    body.register_scalable_target = &request;
    APPLY(CHANGE_SCALING, change_scaling, &body);
    ck_assert_done();
}

static void register_target(int min_capacity, int max_capacity)
{
    register_suspended(min_capacity, max_capacity, NULL);
}

static void put_policy(const char *name, const char *metric, double target, bool disable_in)
{
    Scaling__TargetTrackingScalingPolicyConfiguration config =
        SCALING__TARGET_TRACKING_SCALING_POLICY_CONFIGURATION__INIT;
    Scaling__PredefinedMetricSpecification metric_spec =
        SCALING__PREDEFINED_METRIC_SPECIFICATION__INIT;
    Scaling__PutScalingPolicyRequest request = SCALING__PUT_SCALING_POLICY_REQUEST__INIT;
    Command__ChangeScaling body = COMMAND__CHANGE_SCALING__INIT;

    metric_spec.predefined_metric_type = (char *)metric;
    metric_spec.resource_label = strcmp(metric, SCALING_REQUESTS) == 0 ? (char *)LABEL : NULL;
    config.predefined_metric_specification = &metric_spec;
    config.has_target_value = config.has_scale_in_cooldown = config.has_disable_scale_in = true;
    config.has_scale_out_cooldown = true;
    config.target_value = target;
    config.scale_in_cooldown = config.scale_out_cooldown = 60;
    config.disable_scale_in = disable_in;
    request.policy_name = (char *)name;
    request.resource_id = "service/default/web";
    request.target_tracking_scaling_policy_configuration = &config;
    body.request_case = COMMAND__CHANGE_SCALING__REQUEST_PUT_SCALING_POLICY;
    body.put_scaling_policy = &request;
    APPLY(CHANGE_SCALING, change_scaling, &body);
    ck_assert_done();
}

static void set_rollout(State__RolloutState state)
{
    State__Deployment *primary = deployment_of(service, 1);

    primary->rollout_state = state;
    ck_assert_int_eq(table_put_deployment(w.txn, primary), 0);
    state__deployment__free_unpacked(primary, NULL);
}

static void set_up_scaling(void)
{
    set_rollout(STATE__ROLLOUT_STATE__ROLLOUT_COMPLETED);
    register_target(1, 10);
    memory = scale_memory_new();
    usages = usages_new();
    traffic = group_traffic_new(1000);
    requests = 0;
    now_ms = 1000;
    cpu_ms = 0;
    running = 2;
}

static void set_up(void)
{
    world_open();
    create_cluster("default");
    register_definition("web", 512, 100, 0); /* Half a core. */
    service = create_service("web", "web", 2, 1);
    set_up_scaling();
}

static void set_up_balanced(void)
{
    world_open();
    create_cluster("default");
    add_group(WEB_SEQ, "web", NULL, NULL, 1);
    define("web", NULL);
    service = create_balanced("web", "web", 2, WEB_ARN, -1);
    set_up_scaling();
}

static void tear_down(void)
{
    scale_memory_free(memory);
    usages_free(usages);
    group_traffic_free(traffic);
    world_close();
}

/* Set the running count for one evaluation only: no task was placed, and apply would detect
 * that. */
static void set_running(uint32_t count)
{
    State__Deployment *primary = deployment_of(service, 1);

    primary->running_count = count;
    ck_assert_int_eq(table_put_deployment(w.txn, primary), 0);
    state__deployment__free_unpacked(primary, NULL);
}

/* Attach the group to this service or to another one, also for evaluation only. */
static void set_attached(bool is_attached)
{
    State__TargetGroup *group = group_of(WEB_SEQ);

    group->service_seqs[0] = is_attached ? service : service + 1;
    ck_assert_int_eq(table_put_target_group(w.txn, group), 0);
    state__target_group__free_unpacked(group, NULL);
}

/* Advance one second, in which each of two tasks uses `thousandths` of a core. Apply the resulting
 * command and return its count, or 0 if there is none. */
static uint32_t after_a_second(unsigned thousandths, unsigned memory_mib)
{
    const struct scale_sources sources = {usages, traffic, NULL};
    Command__ScaleService **commands;
    size_t count, policies;
    uint32_t to = 0;

    now_ms += 1000;
    w.now_ms += 1000;
    cpu_ms += thousandths;
    for (uint8_t i = 1; i <= 2; i++)
        report_usage(id_of(i), now_ms,
                     &(struct fake_usage){i, "service:web", cpu_ms, memory_mib * 1024, 0, 0});
    set_running(running);
    ck_assert_int_eq(txn_commit(steal(w.txn)), 0);
    ck_assert_int_eq(scale_evaluate(memory, &rules, w.env, &sources, now_ms, w.now_ms, &commands,
                                    &count, &policies),
                     0);
    ck_assert_int_eq(env_write(w.env, &w.txn), 0);
    set_running(0);
    for (size_t i = 0; i < count; i++) {
        to = commands[i]->to;
        snprintf(last_cause, sizeof last_cause, "%s", commands[i]->cause);
        ck_assert_uint_eq(commands[i]->service_seq, service);
        APPLY(SCALE_SERVICE, scale_service, commands[i]);
        ck_assert_done();
        command__scale_service__free_unpacked(commands[i], NULL);
    }
    free(commands);
    return to;
}

static uint32_t after_seconds(unsigned seconds, unsigned thousandths, unsigned memory_mib)
{
    for (unsigned i = 0; i < seconds; i++) {
        uint32_t to = after_a_second(thousandths, memory_mib);

        if (to > 0)
            return to;
    }
    return 0;
}

static uint32_t desired(void)
{
    State__Service *record = service_of(service);
    uint32_t count = record->desired_count;

    state__service__free_unpacked(record, NULL);
    return count;
}

TEST(a_busy_service_is_scaled_out_and_an_idle_one_in)
{
    put_policy("busy", SCALING_CPU, 40, false);
    ck_assert_uint_eq(after_seconds(3, 500, 10), 0); /* The first report gives no rate yet. */
    /* 100 % of half a core, against a target of 40 %. */
    ck_assert_uint_eq(after_a_second(500, 10), 5);
    ck_assert_uint_eq(desired(), 5);
    ck_assert_uint_eq(after_seconds(50, 0, 10), 0); /* The cooldown is still running. */
    ck_assert_uint_eq(after_seconds(20, 0, 10), 1);
}

#define HEALTH(state) STATE__HEALTH_STATE__HEALTH_##state

static const struct {
    const char *task;
    uint64_t age_ms;
    State__HealthState checks, target;
    bool counts;
} starting[] = {
    {"is new", 1000, HEALTH(NONE), HEALTH(NONE), false},
    {"is new and healthy", 1000, HEALTH(HEALTHY), HEALTH(NONE), false},
    {"has run for long", 41000, HEALTH(NONE), HEALTH(NONE), true},
    {"has passed no check yet", 900000, HEALTH(UNKNOWN), HEALTH(NONE), false},
    {"is healthy", 41000, HEALTH(HEALTHY), HEALTH(HEALTHY), true},
    {"is an initial target", 900000, HEALTH(HEALTHY), HEALTH(UNKNOWN), false},
    {"is unhealthy in its grace period", 41000, HEALTH(NONE), HEALTH(UNHEALTHY), false},
    {"is unhealthy after it", 900000, HEALTH(NONE), HEALTH(UNHEALTHY), true},
};

static void put_status(const State__TaskStatus *status)
{
    State__TaskStatus *before = status_of(1);
    State__Task *task = task_of(1);

    ck_assert_int_eq(table_put_task_status(w.txn, task, before, status), 0);
    state__task_status__free_unpacked(before, NULL);
    state__task__free_unpacked(task, NULL);
}

/* Store the row's task status, for evaluation only. */
static void put_starting(size_t row)
{
    State__TaskTarget target = STATE__TASK_TARGET__INIT, *targets[] = {&target};
    State__TargetHealth health = STATE__TARGET_HEALTH__INIT;
    State__TaskStatus status = STATE__TASK_STATUS__INIT;

    health.state = starting[row].target;
    target.health = &health;
    status.state = STATE__TASK_STATE__TASK_RUNNING;
    status.started_ms = w.now_ms - starting[row].age_ms;
    status.health = starting[row].checks;
    status.targets = targets;
    status.n_targets = starting[row].target != HEALTH(NONE);
    put_status(&status);
}

TEST(tasks_that_warm_up_do_not_scale_their_service, .rows = ROWS(starting))
{
    State__Service *record = service_of(service);
    State__TaskStatus *placed;
    Command__ScaleService **commands;
    size_t count = 0, policies;

    record->spec->has_health_check_grace_period_seconds = true;
    record->spec->health_check_grace_period_seconds = 300;
    ck_assert_int_eq(table_put_service(w.txn, record), 0);
    state__service__free_unpacked(record, NULL);
    put_policy("busy", SCALING_MEMORY, 40, false);
    place_tasks(service, 1, 1, 1, register_worker(1, "default", 4096, 4096, 1));
    placed = status_of(1);
    put_starting((size_t)_i);
    ck_assert_int_eq(txn_commit(steal(w.txn)), 0);
    for (int second = 0; second < 5 && count == 0; second++) {
        now_ms += 1000;
        report_usage("worker", now_ms, &(struct fake_usage){1, "service:web", 0, 100 * 1024, 0, 0});
        ck_assert_int_eq(scale_evaluate(memory, &rules, w.env,
                                        &(struct scale_sources){usages, traffic, NULL}, now_ms,
                                        w.now_ms, &commands, &count, &policies),
                         0);
        command__scale_service__free_unpacked(commands[0], NULL);
        free(commands);
    }
    ck_assert_msg(count == starting[_i].counts, "a task that %s", starting[_i].task);
    ck_assert_int_eq(env_write(w.env, &w.txn), 0);
    put_status(placed);
    state__task_status__free_unpacked(placed, NULL);
}

/* Like after_seconds(), with `each_second` requests per second to the service's target group. */
static uint32_t after_requests(unsigned seconds, unsigned each_second)
{
    for (unsigned i = 0; i < seconds; i++) {
        uint32_t to;

        requests += each_second;
        report_requests("node", WEB_SEQ, requests, now_ms + 1000);
        to = after_a_second(0, 10);
        if (to > 0)
            return to;
    }
    return 0;
}

TEST(a_service_follows_the_requests_of_its_load_balancer, .in = "scale_look_balanced")
{
    put_policy("asked", SCALING_REQUESTS, 600, false);
    ck_assert_uint_eq(after_requests(20, 20), 0); /* 600 a minute for each of two. */
    ck_assert_uint_eq(after_requests(20, 55), 6);
    ck_assert_str_eq(last_cause, "policy asked: ALBRequestCountPerTarget is 1650.0 a minute, and "
                                 "the target 600.0 a minute");
    w.now_ms += 100000;
    ck_assert_uint_eq(after_requests(20, 5), 1);
}

/* Add three manually registered targets. */
static void add_others(void)
{
    State__TargetGroup *group = group_of(WEB_SEQ);

    group->targets = mem_new_array(State__Target *, 3);
    for (unsigned i = 0; i < 3; i++) {
        State__Target *target = mem_new(State__Target);

        state__target__init(target);
        target->number = ++group->last_number;
        target->id = mem_string("10.0.0.9");
        target->port = 80 + i;
        target->availability_zone = mem_string("");
        target->health = mem_new(State__TargetHealth);
        state__target_health__init(target->health);
        target->health->state = STATE__HEALTH_STATE__HEALTH_HEALTHY;
        target->health->reason = mem_string("");
        target->health->description = mem_string("");
        group->targets[group->n_targets++] = target;
    }
    ck_assert_int_eq(table_put_target_group(w.txn, group), 0);
    state__target_group__free_unpacked(group, NULL);
}

TEST(other_targets_of_the_group_have_their_share, .in = "scale_look_balanced")
{
    put_policy("asked", SCALING_REQUESTS, 600, false);
    add_others();
    ck_assert_uint_eq(after_requests(20, 30), 0); /* 600 a minute for each of three. */
    ck_assert_uint_eq(after_requests(20, 45), 3);
}

/* Deployments move the service's tasks, and so its requests, between two groups. */
TEST(a_service_of_two_groups_follows_the_requests_to_both, .in = "scale_look_balanced")
{
    Ecs__AdvancedConfiguration advanced = ECS__ADVANCED_CONFIGURATION__INIT;
    Ecs__DeploymentConfiguration strategy = ECS__DEPLOYMENT_CONFIGURATION__INIT;
    Ecs__LoadBalancer balancer, *balancers[] = {&balancer};
    Ecs__UpdateServiceRequest request = ECS__UPDATE_SERVICE_REQUEST__INIT;
    Command__UpdateService body = COMMAND__UPDATE_SERVICE__INIT;
    uint32_t to = 0;

    add_group(OTHER_SEQ, "other", NULL, NULL, 0);
    fill_balancer(&balancer, WEB_ARN);
    advanced.alternate_target_group_arn = GROUP("other", "0000000000000003");
    advanced.production_listener_rule =
        "arn:aws:elasticloadbalancing:us-east-1:000000000000:listener-rule/app/"
        "lb/00000000000000ff/0000000000000001/1000000000000000";
    balancer.advanced_configuration = &advanced;
    strategy.has_strategy = true;
    strategy.strategy = ECS__DEPLOYMENT_STRATEGY__VALUE__BLUE_GREEN;
    request.service = "web";
    request.load_balancers = balancers;
    request.n_load_balancers = 1;
    request.deployment_configuration = &strategy;
    body.request = &request;
    body.deployment_id = "ecs-svc/1000000000000000002";
    APPLY(UPDATE_SERVICE, update_service, &body);
    ck_assert_done();
    put_policy("asked", SCALING_REQUESTS, 600, false);
    for (uint64_t i = 0; i < 10 && to == 0; i++) {
        report_requests("another", OTHER_SEQ, i * 20, now_ms + 1000);
        to = after_requests(1, 20);
    }
    ck_assert_uint_eq(to, 4); /* 1200 a minute to each group. */
}

TEST(without_counted_requests_nobody_is_sent_home, .in = "scale_look_balanced")
{
    put_policy("asked", SCALING_REQUESTS, 600, false);
    w.now_ms += 100000;
    ck_assert_uint_eq(after_seconds(20, 0, 10), 0);
    set_attached(false); /* Requests to another service do not count either. */
    ck_assert_uint_eq(after_requests(20, 0), 0);
    set_attached(true);
    ck_assert_uint_eq(after_requests(20, 0), 1);
}

TEST(the_bounds_hold)
{
    put_policy("busy", SCALING_CPU, 1, false);
    ck_assert_uint_eq(after_seconds(10, 500, 10), 10);
    ck_assert_uint_eq(after_seconds(10, 500, 10), 0);
}

TEST(the_policy_that_wants_most_decides_and_all_must_want_less)
{
    put_policy("busy", SCALING_CPU, 50, false);
    put_policy("large", SCALING_MEMORY, 50, false);
    ck_assert_uint_eq(after_seconds(10, 500, 100), 4);
    w.now_ms += 100000;
    ck_assert_uint_eq(after_seconds(10, 0, 50), 0); /* Memory is at its target. */
    ck_assert_uint_eq(after_seconds(10, 0, 10), 1);
}

TEST(while_a_worker_is_silent_nobody_is_sent_home)
{
    put_policy("busy", SCALING_CPU, 50, false);
    w.now_ms += 100000;
    running = 3;
    ck_assert_uint_eq(after_seconds(20, 0, 10), 0);
    running = 2;
    ck_assert_uint_eq(after_seconds(20, 0, 10), 1);
}

TEST(a_policy_may_scale_out_alone)
{
    put_policy("busy", SCALING_CPU, 50, true);
    w.now_ms += 100000;
    ck_assert_uint_eq(after_seconds(20, 0, 10), 0);
}

TEST(a_way_that_is_suspended_is_not_gone)
{
    Scaling__SuspendedState suspended = SCALING__SUSPENDED_STATE__INIT;

    put_policy("busy", SCALING_CPU, 50, false);
    w.now_ms += 100000;
    suspended.has_dynamic_scaling_in_suspended = suspended.dynamic_scaling_in_suspended = true;
    suspended.has_dynamic_scaling_out_suspended = true;
    register_suspended(1, 10, &suspended);
    ck_assert_uint_eq(after_seconds(20, 0, 10), 0);
    suspended.dynamic_scaling_in_suspended = false;
    suspended.dynamic_scaling_out_suspended = true;
    register_suspended(1, 10, &suspended);
    ck_assert_uint_eq(after_seconds(20, 500, 10), 0);
    ck_assert_uint_eq(after_seconds(20, 0, 10), 1);
}

TEST(nobody_is_sent_home_while_a_deployment_goes_on)
{
    put_policy("busy", SCALING_CPU, 50, false);
    set_rollout(STATE__ROLLOUT_STATE__ROLLOUT_IN_PROGRESS);
    ck_assert_uint_eq(after_seconds(20, 0, 10), 0);
    ck_assert_uint_eq(after_seconds(20, 500, 10), 4); /* Scaling out is still allowed. */
    w.now_ms += 100000;
    set_rollout(STATE__ROLLOUT_STATE__ROLLOUT_COMPLETED);
    ck_assert_uint_eq(after_seconds(20, 0, 10), 1);
}

TEST(tasks_that_reserved_more_are_not_too_busy_for_those_that_follow)
{
    put_policy("full", SCALING_MEMORY, 75, false);
    register_definition("web", 512, 50, 0);
    update_service("web", 2, "web", false); /* The running tasks reserved 100. */
    ck_assert_uint_eq(after_seconds(20, 100, 60), 0);
}

TEST(scaling_does_not_overwrite_a_concurrent_manual_change)
{
    Command__ScaleService body = COMMAND__SCALE_SERVICE__INIT;

    body.service_seq = service;
    body.from = 3;
    body.to = 5;
    body.cause = "";
    APPLY(SCALE_SERVICE, scale_service, &body);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_CONFLICT,
                      "The service's desired count was changed concurrently.");
    ck_assert_uint_eq(desired(), 2);
}

TEST(activities_are_kept_up_to_a_number)
{
    State__Scaling *scaling;

    for (int i = 0; i < 30; i++)
        register_target(i % 2 ? 1 : 5, i % 2 ? 1 : 5);
    ck_assert_int_eq(table_get(w.txn, &scaling_table, key_number(service), &scaling), 0);
    ck_assert_uint_eq(scaling->n_activities, LIMIT_SCALING_ACTIVITIES);
    ck_assert_uint_eq(scaling->activities[LIMIT_SCALING_ACTIVITIES - 1]->desired_count, 1);
    state__scaling__free_unpacked(scaling, NULL);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
CASE("scale_look_balanced", .set_up = set_up_balanced, .tear_down = tear_down);
