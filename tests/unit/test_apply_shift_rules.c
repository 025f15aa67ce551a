/* Test how listener rules and target groups follow deployments that shift traffic. */
#include "server/api/elbv2/listener/forward_share.h"
#include "tests/unit/shift_world.h"
#include "tests/unit/target_world.h"

#define OTHER_ARN GROUP("other", "0000000000000003")
#define RULE(id)                                                                                   \
    "arn:aws:elasticloadbalancing:us-east-1:000000000000:listener-rule/app/lb/"                    \
    "00000000000000ff/" id
/* The default rules of the listener that forwards to WEB_ARN and of the test listener. */
#define PRODUCTION RULE("0000000000000001/1000000000000000")
#define TESTING    RULE("0000000000000004/4000000000000000")
#define INVALID    COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER

enum { OTHER_SEQ = 3, ALL = 1000 };

static uint64_t worker;
static unsigned tasks;

static void create_fixtures(void)
{
    tasks = 0;
    create_cluster("default");
    add_group(WEB_SEQ, "web", NULL, NULL, 1);
    add_group(OTHER_SEQ, "other", NULL, NULL, 0);
    add_group(4, "test", NULL, NULL, 1);
    define("web", NULL);
    worker = register_worker(1, "default", 4096, 4096, 1);
}

/* ---- the service */

struct desired {
    Ecs__AdvancedConfiguration advanced;
    Ecs__LoadBalancer balancer, *balancers[1];
    Ecs__DeploymentConfiguration configuration;
};

static void desired_init(struct desired *desired, Ecs__DeploymentStrategy__Value strategy)
{
    fill_balancer(&desired->balancer, WEB_ARN);
    ecs__advanced_configuration__init(&desired->advanced);
    ecs__deployment_configuration__init(&desired->configuration);
    desired->advanced.alternate_target_group_arn = OTHER_ARN;
    desired->advanced.production_listener_rule = PRODUCTION;
    desired->advanced.test_listener_rule = TESTING;
    desired->balancer.advanced_configuration = &desired->advanced;
    desired->balancers[0] = &desired->balancer;
    desired->configuration.has_strategy = true;
    desired->configuration.strategy = strategy;
}

static void create(struct desired *desired)
{
    Ecs__CreateServiceRequest request = ECS__CREATE_SERVICE_REQUEST__INIT;
    Command__CreateService body = COMMAND__CREATE_SERVICE__INIT;

    request.service_name = "web";
    request.task_definition = "web";
    request.has_desired_count = true;
    request.desired_count = 1;
    request.load_balancers = desired->balancers;
    request.n_load_balancers = 1;
    request.deployment_configuration = &desired->configuration;
    body.request = &request;
    body.deployment_id = "ecs-svc/1000000000000000001";
    APPLY(CREATE_SERVICE, create_service, &body);
    service = w.result->seq;
}

/* Force a new deployment. A NULL `desired` leaves the configuration unchanged. */
static void update(struct desired *desired)
{
    Ecs__UpdateServiceRequest request = ECS__UPDATE_SERVICE_REQUEST__INIT;
    Command__UpdateService body = COMMAND__UPDATE_SERVICE__INIT;

    request.service = "web";
    request.has_force_new_deployment = request.force_new_deployment = true;
    if (desired) {
        request.load_balancers = desired->balancers;
        request.n_load_balancers = 1;
        request.deployment_configuration = &desired->configuration;
    }
    body.request = &request;
    body.deployment_id = "ecs-svc/1000000000000000002";
    APPLY(UPDATE_SERVICE, update_service, &body);
}

/* Run a task of the primary deployment and return its target group. */
static uint64_t run_task(void)
{
    State__TaskStatus *status;
    uint64_t group;

    place_tasks(service, primary(), ++tasks, 1, worker);
    report_running(worker, tasks, 4000 + tasks, NULL);
    status = status_of(tasks);
    ck_assert_uint_eq(status->n_targets, 1);
    group = status->targets[0]->group_seq;
    state__task_status__free_unpacked(status, NULL);
    return group;
}

/* Complete the first deployment and return the sequence number of its target group. */
static uint64_t deploy_first(Ecs__DeploymentStrategy__Value strategy)
{
    struct desired desired;
    uint64_t group;

    create_fixtures();
    desired_init(&desired, strategy);
    create(&desired);
    ck_assert_done();
    group = run_task();
    GO(CLEAN_UP, ALL);
    END(SUCCEEDED);
    return group;
}

/* ---- rules */

static void ck_assert_weights(const char *rule, const char *from, int from_weight, const char *to,
                              int to_weight)
{
    scope(forward_fini) struct forward forward = {0};
    const Elbv2__ForwardActionConfig *config;

    ck_assert_int_eq(forward_find(w.txn, rule, &forward), 0);
    config = forward.action->forward_config;
    ck_assert_uint_eq(config->n_target_groups, 2);
    for (size_t i = 0; i < 2; i++) {
        const Elbv2__TargetGroupTuple *tuple = config->target_groups[i];
        bool is_to = strcmp(tuple->target_group_arn, to) == 0;

        ck_assert_str_eq(tuple->target_group_arn, is_to ? to : from);
        ck_assert_int_eq(tuple->weight, is_to ? to_weight : from_weight);
    }
}

/* Send all traffic to the group `to`, as a user would with ModifyRule. */
static void forward_all(const char *rule, const char *from, const char *to)
{
    scope(forward_fini) struct forward forward = {0};
    Elbv2__ForwardActionConfig *config;

    ck_assert_int_eq(forward_find(w.txn, rule, &forward), 0);
    config = forward.action->forward_config;
    for (size_t i = 0; i < config->n_target_groups; i++) {
        config->target_groups[i]->weight =
            strcmp(config->target_groups[i]->target_group_arn, to) == 0;
        ck_assert(config->target_groups[i]->weight ||
                  strcmp(config->target_groups[i]->target_group_arn, from) == 0);
    }
    ck_assert_int_eq(table_put(w.txn, &listener_table, forward.listener), 0);
}

TEST(each_deployment_swaps_the_groups)
{
    ck_assert_uint_eq(deploy_first(ECS__DEPLOYMENT_STRATEGY__VALUE__BLUE_GREEN), WEB_SEQ);
    update(NULL);
    ck_assert_done();
    ck_assert_uint_eq(run_task(), OTHER_SEQ);
    GO(SCALE_UP, 0);
    ck_assert_weights(PRODUCTION, WEB_ARN, 100, OTHER_ARN, 0);
    ck_assert_uint_eq(services_in(OTHER_SEQ), 1);
    ck_assert_uint_eq(services_in(WEB_SEQ), 1);
    GO(CLEAN_UP, ALL);
    ck_assert_weights(PRODUCTION, WEB_ARN, 0, OTHER_ARN, 100);
    ck_assert_weights(TESTING, WEB_ARN, 0, OTHER_ARN, 100);
    END(SUCCEEDED);
    update(NULL);
    ck_assert_uint_eq(run_task(), WEB_SEQ);
}

TEST(at_level_2_a_first_deployment_shifts_too)
{
    world_reopen_at(2);
    ck_assert_uint_eq(deploy_first(ECS__DEPLOYMENT_STRATEGY__VALUE__BLUE_GREEN), OTHER_SEQ);
    ck_assert_weights(PRODUCTION, WEB_ARN, 0, OTHER_ARN, 100);
}

TEST(a_first_deployment_leaves_the_rules_alone)
{
    scope(forward_fini) struct forward forward = {0};

    ck_assert_uint_eq(deploy_first(ECS__DEPLOYMENT_STRATEGY__VALUE__BLUE_GREEN), WEB_SEQ);
    ck_assert_int_eq(forward_find(w.txn, PRODUCTION, &forward), 0);
    ck_assert_uint_eq(forward.action->forward_config->n_target_groups, 1);
    update(NULL);
    ck_assert_uint_eq(run_task(), OTHER_SEQ);
    GO(CLEAN_UP, ALL);
    ck_assert_weights(PRODUCTION, WEB_ARN, 0, OTHER_ARN, 100);
}

TEST(weights_follow_each_step)
{
    deploy_first(ECS__DEPLOYMENT_STRATEGY__VALUE__CANARY);
    update(NULL);
    GO(SCALE_UP, 0);
    ck_assert_weights(TESTING, WEB_ARN, 100, OTHER_ARN, 0);
    GO(TEST_TRAFFIC_SHIFT, 0);
    ck_assert_weights(TESTING, WEB_ARN, 0, OTHER_ARN, 100);
    ck_assert_weights(PRODUCTION, WEB_ARN, 100, OTHER_ARN, 0);
    GO(PRODUCTION_TRAFFIC_SHIFT, 50);
    ck_assert_weights(PRODUCTION, WEB_ARN, 950, OTHER_ARN, 50);
    GO(PRODUCTION_TRAFFIC_SHIFT, 999);
    ck_assert_weights(PRODUCTION, WEB_ARN, 1, OTHER_ARN, 999);
    GO(PRODUCTION_TRAFFIC_SHIFT, ALL);
    ck_assert_weights(PRODUCTION, WEB_ARN, 0, OTHER_ARN, 100);
    BACK(CLEAN_UP, 0);
    ck_assert_weights(PRODUCTION, WEB_ARN, 100, OTHER_ARN, 0);
    ck_assert_weights(TESTING, WEB_ARN, 100, OTHER_ARN, 0);
}

TEST(the_next_one_begins_where_requests_go_again)
{
    deploy_first(ECS__DEPLOYMENT_STRATEGY__VALUE__CANARY);
    update(NULL);
    run_task();
    GO(PRODUCTION_TRAFFIC_SHIFT, 50);
    update(NULL);
    ck_assert_done();
    ck_assert_weights(PRODUCTION, WEB_ARN, 100, OTHER_ARN, 0);
    ck_assert_uint_eq(run_task(), OTHER_SEQ);
}

/* ---- after an incomplete deployment */

static void ck_assert_source(uint64_t seq, State__ShiftStage stage)
{
    State__ServiceDeployment *record = record_of(shifting());

    ck_assert_uint_eq(record->shift->source_seq, seq);
    ck_assert_int_eq(record->shift->stage, stage);
    state__service_deployment__free_unpacked(record, NULL);
}

static void update_with_strategy(Ecs__DeploymentStrategy__Value strategy)
{
    struct desired desired;

    desired_init(&desired, strategy);
    update(&desired);
    ck_assert_done();
}

/* Start a rolling first deployment and run its task. */
static void start_rolling(void)
{
    create_fixtures();
    service = create_balanced("web", "web", 1, WEB_ARN, -1);
    ck_assert_uint_eq(run_task(), WEB_SEQ);
}

/* Start a first deployment that shifts traffic, run its task, and give it the `production` share of
 * the traffic. */
static void start_shifting(uint32_t production)
{
    struct desired desired;

    create_fixtures();
    create_balanced("neighbour", "web", 0, WEB_ARN, -1); /* Otherwise it would start in place. */
    desired_init(&desired, ECS__DEPLOYMENT_STRATEGY__VALUE__BLUE_GREEN);
    create(&desired);
    ck_assert_uint_eq(run_task(), OTHER_SEQ);
    GO(PRODUCTION_TRAFFIC_SHIFT, production);
}

TEST(an_unfinished_deployment_that_serves_is_blue)
{
    start_rolling();
    update_with_strategy(ECS__DEPLOYMENT_STRATEGY__VALUE__LINEAR);
    ck_assert_source(1, STATE__SHIFT_STAGE__SHIFT_PRE_SCALE_UP);
    ck_assert_uint_eq(run_task(), OTHER_SEQ);
    GO(PRODUCTION_TRAFFIC_SHIFT, 50);
    update_with_strategy(ECS__DEPLOYMENT_STRATEGY__VALUE__CANARY);
    ck_assert_source(1, STATE__SHIFT_STAGE__SHIFT_RECONCILE_SERVICE);
    ck_assert_weights(PRODUCTION, WEB_ARN, 100, OTHER_ARN, 0);
    BACK(CLEAN_UP, 0);
    ck_assert_uint_eq(primary(), 1);
}

TEST(of_several_unfinished_ones_that_with_most_tasks_is_blue)
{
    start_rolling();
    update(NULL);
    run_task();
    run_task();
    update(NULL);
    run_task();
    run_task();
    update_with_strategy(ECS__DEPLOYMENT_STRATEGY__VALUE__BLUE_GREEN);
    ck_assert_source(2, STATE__SHIFT_STAGE__SHIFT_RECONCILE_SERVICE);
}

TEST(a_completed_deployment_is_blue_while_it_has_a_task)
{
    start_rolling();
    note(NULL, 1);
    update(NULL);
    run_task();
    run_task();
    update_with_strategy(ECS__DEPLOYMENT_STRATEGY__VALUE__BLUE_GREEN);
    ck_assert_source(1, STATE__SHIFT_STAGE__SHIFT_RECONCILE_SERVICE);
    report(worker, 1, STATE__TASK_STATE__TASK_STOPPED, 0, w.now_ms, "");
    update(NULL);
    ck_assert_source(2, STATE__SHIFT_STAGE__SHIFT_PRE_SCALE_UP);
}

TEST(a_first_shift_keeps_the_traffic_that_it_has)
{
    uint64_t first;

    start_shifting(ALL);
    first = primary();
    update(NULL);
    ck_assert_source(first, STATE__SHIFT_STAGE__SHIFT_PRE_SCALE_UP);
    ck_assert_weights(PRODUCTION, WEB_ARN, 0, OTHER_ARN, 100);
    ck_assert_uint_eq(run_task(), WEB_SEQ);
    GO(CLEAN_UP, ALL);
    ck_assert_weights(PRODUCTION, OTHER_ARN, 0, WEB_ARN, 100);
}

TEST(a_rolling_deployment_follows_a_first_shift_into_its_group)
{
    struct desired desired;

    start_shifting(ALL);
    desired_init(&desired, ECS__DEPLOYMENT_STRATEGY__VALUE__ROLLING);
    desired.balancer.advanced_configuration = NULL;
    update(&desired);
    ck_assert_refused(INVALID, "Without advancedConfiguration the service stays in the target "
                               "group that has its traffic now: specify " OTHER_ARN ".");
    update_with_strategy(ECS__DEPLOYMENT_STRATEGY__VALUE__ROLLING);
    ck_assert_weights(PRODUCTION, WEB_ARN, 0, OTHER_ARN, 100);
    ck_assert_uint_eq(run_task(), OTHER_SEQ);
}

TEST(tasks_to_which_no_rule_forwards_are_not_blue)
{
    start_shifting(0);
    update(NULL);
    ck_assert_source(0, STATE__SHIFT_STAGE__SHIFT_RECONCILE_SERVICE);
}

TEST(traffic_does_not_go_back_to_a_revision_without_tasks)
{
    deploy_first(ECS__DEPLOYMENT_STRATEGY__VALUE__BLUE_GREEN);
    update(NULL);
    ck_assert_uint_eq(run_task(), OTHER_SEQ);
    GO(CLEAN_UP, ALL);
    report(worker, 1, STATE__TASK_STATE__TASK_STOPPED, 0, w.now_ms, "");
    BACK(SCALE_UP, ALL);
    update(NULL);
    ck_assert_source(2, STATE__SHIFT_STAGE__SHIFT_PRE_SCALE_UP);
    ck_assert_weights(PRODUCTION, WEB_ARN, 0, OTHER_ARN, 100);
}

/* ---- external changes */

static void ck_assert_stage(State__ShiftStage stage, bool is_held)
{
    State__ServiceDeployment *record = record_of(shifting());

    ck_assert_int_eq(record->shift->stage, stage);
    ck_assert_int_eq(record->shift->held_until_ms > w.now_ms, is_held);
    state__service_deployment__free_unpacked(record, NULL);
}

TEST(an_external_change_of_weights_is_kept_and_halts_the_deployment)
{
    State__Service *record;
    uint64_t event_count;

    deploy_first(ECS__DEPLOYMENT_STRATEGY__VALUE__CANARY);
    update(NULL);
    GO(PRODUCTION_TRAFFIC_SHIFT, 50);
    forward_all(PRODUCTION, OTHER_ARN, WEB_ARN);
    GO(PRE_PRODUCTION_TRAFFIC_SHIFT, 50);
    ck_assert_stage(STATE__SHIFT_STAGE__SHIFT_PRODUCTION_TRAFFIC_SHIFT, true);
    ck_assert_weights(PRODUCTION, WEB_ARN, 1, OTHER_ARN, 0);
    ck_assert_event(service,
                    "(service web) waits with its deployment, since somebody else has changed how "
                    "requests are forwarded. To go on, the rule " PRODUCTION
                    " has to forward 5.0 % to " OTHER_ARN ", and all else to " WEB_ARN ".");
    record = service_of(service);
    event_count = record->event_count;
    state__service__free_unpacked(record, NULL);
    w.now_ms += 20000;
    GO(PRE_PRODUCTION_TRAFFIC_SHIFT, 50);
    record = service_of(service);
    ck_assert_uint_eq(record->event_count, event_count);
    state__service__free_unpacked(record, NULL);
    BACK(CLEAN_UP, 0); /* The rule already has these weights. */
    ck_assert_stage(STATE__SHIFT_STAGE__SHIFT_CLEAN_UP, false);
}

TEST(a_rule_that_is_gone_stops_it)
{
    scope(forward_fini) struct forward forward = {0};

    deploy_first(ECS__DEPLOYMENT_STRATEGY__VALUE__BLUE_GREEN);
    update(NULL);
    ck_assert_int_eq(forward_find(w.txn, PRODUCTION, &forward), 0);
    ck_assert_int_eq(table_del(w.txn, &listener_table, forward.listener), 0);
    GO(SCALE_UP, 0);
    ck_assert_stage(STATE__SHIFT_STAGE__SHIFT_PRE_SCALE_UP, true);
    ck_assert_int_eq(table_put(w.txn, &listener_table, forward.listener), 0);
    GO(SCALE_UP, 0);
    ck_assert_stage(STATE__SHIFT_STAGE__SHIFT_SCALE_UP, false);
}

/* ---- other strategies */

TEST(a_rolling_deployment_stays_in_its_group)
{
    struct desired desired;

    deploy_first(ECS__DEPLOYMENT_STRATEGY__VALUE__BLUE_GREEN);
    update(NULL);
    ck_assert_uint_eq(run_task(), OTHER_SEQ);
    GO(CLEAN_UP, ALL);
    END(SUCCEEDED);
    desired_init(&desired, ECS__DEPLOYMENT_STRATEGY__VALUE__ROLLING);
    update(&desired);
    ck_assert_done();
    ck_assert_uint_eq(run_task(), OTHER_SEQ);
    desired.balancer.advanced_configuration = NULL;
    update(&desired);
    ck_assert_refused(INVALID, "Without advancedConfiguration the service stays in the target "
                               "group that has its traffic now: specify " OTHER_ARN ".");
    desired.balancer.target_group_arn = OTHER_ARN;
    update(&desired);
    ck_assert_done();
    ck_assert_uint_eq(run_task(), OTHER_SEQ);
}

TEST(a_rolling_service_begins_to_shift_from_its_group)
{
    struct desired desired;

    create_fixtures();
    service = create_balanced("web", "web", 1, WEB_ARN, -1);
    ck_assert_uint_eq(run_task(), WEB_SEQ);
    note(NULL, primary());
    desired_init(&desired, ECS__DEPLOYMENT_STRATEGY__VALUE__LINEAR);
    update(&desired);
    ck_assert_done();
    ck_assert_uint_eq(run_task(), OTHER_SEQ);
    GO(SCALE_UP, 0);
    ck_assert_weights(PRODUCTION, WEB_ARN, 100, OTHER_ARN, 0);
}

/* ---- refusals */

TEST(invalid_traffic_shift_settings_are_refused_with_ecs_messages)
{
    struct desired desired;

    create_fixtures();
    add_group(5, "foreign", NULL, NULL, 2);
    add_group(6, "own", "ip", NULL, 0);
    desired_init(&desired, ECS__DEPLOYMENT_STRATEGY__VALUE__LINEAR);
    desired.balancer.advanced_configuration = NULL;
    create(&desired);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_CLIENT,
                      "advancedConfiguration field is required for all loadBalancers when using "
                      "the linear deployment strategy");
    desired_init(&desired, ECS__DEPLOYMENT_STRATEGY__VALUE__LINEAR);
    desired.advanced.production_listener_rule = RULE("0000000000000001/1000000000000002");
    create(&desired);
    ck_assert_refused(INVALID, "The listener rule " RULE(
                                   "0000000000000001/1000000000000002") " does not exist, or does "
                                                                        "not forward to target "
                                                                        "groups.");
    desired_init(&desired, ECS__DEPLOYMENT_STRATEGY__VALUE__LINEAR);
    desired.advanced.alternate_target_group_arn = GROUP("foreign", "0000000000000005");
    create(&desired);
    ck_assert_refused(INVALID, "The target groups and the listener rule " PRODUCTION
                               " belong to different load balancers.");
    desired.advanced.alternate_target_group_arn = GROUP("own", "0000000000000006");
    create(&desired);
    ck_assert_refused(INVALID,
                      "The provided target group " GROUP(
                          "own", "0000000000000006") " has target type ip, which is incompatible "
                                                     "with the bridge network mode specified in "
                                                     "the task definition.");
}

SUITE(.set_up = world_open, .tear_down = world_close);
