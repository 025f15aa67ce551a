/* Deployments that shift traffic, as listeners' rules and target groups follow them. */
#include "server/api/elbv2/listener/forward_share.h"
#include "tests/unit/shift_world.h"
#include "tests/unit/target_world.h"

#define OTHER_ARN GROUP("other", "0000000000000003")
#define RULE(id)                                                                                   \
    "arn:aws:elasticloadbalancing:us-east-1:1:listener-rule/app/lb/00000000000000ff/" id
/* Default rules: of the listener that forwards to WEB_ARN, and of one for tests. */
#define PRODUCTION RULE("0000000000000001/1000000000000000")
#define TESTING    RULE("0000000000000004/4000000000000000")
#define INVALID    COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER

enum { OTHER_SEQ = 3, ALL = 1000 };

static uint64_t worker;
static unsigned tasks;

static void furnish(void)
{
    tasks = 0;
    bootstrap(2);
    create_cluster("default");
    add_group(WEB_SEQ, "web", NULL, NULL, 1);
    add_group(OTHER_SEQ, "other", NULL, NULL, 0);
    add_group(4, "test", NULL, NULL, 1);
    define("web", NULL);
    worker = register_worker(1, "default", 4096, 4096, 1);
}

/* ---- the service */

struct wanted {
    Ecs__AdvancedConfiguration advanced;
    Ecs__LoadBalancer balancer, *balancers[1];
    Ecs__DeploymentConfiguration configuration;
};

static void want(struct wanted *wanted, Ecs__DeploymentStrategy__Value strategy)
{
    fill_balancer(&wanted->balancer, WEB_ARN);
    ecs__advanced_configuration__init(&wanted->advanced);
    ecs__deployment_configuration__init(&wanted->configuration);
    wanted->advanced.alternate_target_group_arn = OTHER_ARN;
    wanted->advanced.production_listener_rule = PRODUCTION;
    wanted->advanced.test_listener_rule = TESTING;
    wanted->balancer.advanced_configuration = &wanted->advanced;
    wanted->balancers[0] = &wanted->balancer;
    wanted->configuration.has_strategy = true;
    wanted->configuration.strategy = strategy;
}

static void create(struct wanted *wanted)
{
    Ecs__CreateServiceRequest request = ECS__CREATE_SERVICE_REQUEST__INIT;
    Command__CreateService body = COMMAND__CREATE_SERVICE__INIT;

    request.service_name = "web";
    request.task_definition = "web";
    request.has_desired_count = true;
    request.desired_count = 1;
    request.load_balancers = wanted->balancers;
    request.n_load_balancers = 1;
    request.deployment_configuration = &wanted->configuration;
    body.request = &request;
    body.deployment_id = "ecs-svc/1000000000000000001";
    APPLY(CREATE_SERVICE, create_service, &body);
    service = w.result->seq;
}

/* wanted NULL: as it is. */
static void update(struct wanted *wanted)
{
    Ecs__UpdateServiceRequest request = ECS__UPDATE_SERVICE_REQUEST__INIT;
    Command__UpdateService body = COMMAND__UPDATE_SERVICE__INIT;

    request.service = "web";
    request.has_force_new_deployment = request.force_new_deployment = true;
    if (wanted) {
        request.load_balancers = wanted->balancers;
        request.n_load_balancers = 1;
        request.deployment_configuration = &wanted->configuration;
    }
    body.request = &request;
    body.deployment_id = "ecs-svc/1000000000000000002";
    APPLY(UPDATE_SERVICE, update_service, &body);
}

/* A task of the primary deployment runs. Its target group. */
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

/* The first revision runs, in the group of this number. */
static uint64_t begin(Ecs__DeploymentStrategy__Value strategy)
{
    struct wanted wanted;
    uint64_t group;

    furnish();
    want(&wanted, strategy);
    create(&wanted);
    ck_assert_done();
    group = run_task();
    GO(CLEAN_UP, ALL);
    END(SUCCEEDED);
    return group;
}

/* ---- rules */

static void ck_assert_shares(const char *rule, const char *from, int from_weight, const char *to,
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

/* As somebody does by ModifyRule: the group gets all. */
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
    ck_assert_int_eq(table_put_listener(w.txn, forward.listener), 0);
}

TEST(each_deployment_swaps_the_groups)
{
    ck_assert_uint_eq(begin(ECS__DEPLOYMENT_STRATEGY__VALUE__BLUE_GREEN), OTHER_SEQ);
    ck_assert_shares(PRODUCTION, WEB_ARN, 0, OTHER_ARN, 100);
    ck_assert_shares(TESTING, WEB_ARN, 0, OTHER_ARN, 100);
    update(NULL);
    ck_assert_done();
    ck_assert_uint_eq(run_task(), WEB_SEQ);
    ck_assert_shares(PRODUCTION, OTHER_ARN, 100, WEB_ARN, 0);
    ck_assert_uint_eq(services_in(WEB_SEQ), 1);
    ck_assert_uint_eq(services_in(OTHER_SEQ), 1);
    GO(CLEAN_UP, ALL);
    ck_assert_shares(PRODUCTION, OTHER_ARN, 0, WEB_ARN, 100);
}

TEST(weights_follow_each_step)
{
    begin(ECS__DEPLOYMENT_STRATEGY__VALUE__CANARY);
    update(NULL);
    GO(SCALE_UP, 0);
    ck_assert_shares(TESTING, OTHER_ARN, 100, WEB_ARN, 0);
    GO(TEST_TRAFFIC_SHIFT, 0);
    ck_assert_shares(TESTING, OTHER_ARN, 0, WEB_ARN, 100);
    ck_assert_shares(PRODUCTION, OTHER_ARN, 100, WEB_ARN, 0);
    GO(PRODUCTION_TRAFFIC_SHIFT, 50);
    ck_assert_shares(PRODUCTION, OTHER_ARN, 950, WEB_ARN, 50);
    GO(PRODUCTION_TRAFFIC_SHIFT, 999);
    ck_assert_shares(PRODUCTION, OTHER_ARN, 1, WEB_ARN, 999);
    GO(PRODUCTION_TRAFFIC_SHIFT, ALL);
    ck_assert_shares(PRODUCTION, OTHER_ARN, 0, WEB_ARN, 100);
    BACK(CLEAN_UP, 0);
    ck_assert_shares(PRODUCTION, OTHER_ARN, 100, WEB_ARN, 0);
    ck_assert_shares(TESTING, OTHER_ARN, 100, WEB_ARN, 0);
}

TEST(the_next_one_begins_where_requests_go_again)
{
    begin(ECS__DEPLOYMENT_STRATEGY__VALUE__CANARY);
    update(NULL);
    run_task();
    GO(PRODUCTION_TRAFFIC_SHIFT, 50);
    update(NULL);
    ck_assert_done();
    ck_assert_shares(PRODUCTION, OTHER_ARN, 100, WEB_ARN, 0);
    ck_assert_uint_eq(run_task(), WEB_SEQ);
}

/* ---- after a deployment that is not complete */

static void ck_assert_source(uint64_t seq, State__ShiftStage stage)
{
    State__ServiceDeployment *record = record_of(shifting());

    ck_assert_uint_eq(record->shift->source_seq, seq);
    ck_assert_int_eq(record->shift->stage, stage);
    state__service_deployment__free_unpacked(record, NULL);
}

static void update_by(Ecs__DeploymentStrategy__Value strategy)
{
    struct wanted wanted;

    want(&wanted, strategy);
    update(&wanted);
    ck_assert_done();
}

/* The first deployment is a rolling one, and its task runs. */
static void begin_rolling(void)
{
    furnish();
    service = create_balanced("web", "web", 1, WEB_ARN, -1);
    ck_assert_uint_eq(run_task(), WEB_SEQ);
}

/* The first deployment shifts traffic, its task runs, and it has this share of the traffic. */
static void begin_shifting(uint32_t production)
{
    struct wanted wanted;

    furnish();
    want(&wanted, ECS__DEPLOYMENT_STRATEGY__VALUE__BLUE_GREEN);
    create(&wanted);
    ck_assert_uint_eq(run_task(), OTHER_SEQ);
    GO(PRODUCTION_TRAFFIC_SHIFT, production);
}

TEST(an_unfinished_deployment_that_serves_is_blue)
{
    begin_rolling();
    update_by(ECS__DEPLOYMENT_STRATEGY__VALUE__LINEAR);
    ck_assert_source(1, STATE__SHIFT_STAGE__SHIFT_PRE_SCALE_UP);
    ck_assert_uint_eq(run_task(), OTHER_SEQ);
    GO(PRODUCTION_TRAFFIC_SHIFT, 50);
    update_by(ECS__DEPLOYMENT_STRATEGY__VALUE__CANARY);
    ck_assert_source(1, STATE__SHIFT_STAGE__SHIFT_RECONCILE_SERVICE);
    ck_assert_shares(PRODUCTION, WEB_ARN, 100, OTHER_ARN, 0);
    BACK(CLEAN_UP, 0);
    ck_assert_uint_eq(primary(), 1);
}

TEST(of_several_unfinished_ones_that_with_most_tasks_is_blue)
{
    begin_rolling();
    update(NULL);
    run_task();
    run_task();
    update(NULL);
    run_task();
    run_task();
    update_by(ECS__DEPLOYMENT_STRATEGY__VALUE__BLUE_GREEN);
    ck_assert_source(2, STATE__SHIFT_STAGE__SHIFT_RECONCILE_SERVICE);
}

TEST(a_completed_deployment_is_blue_while_it_has_a_task)
{
    begin_rolling();
    note(NULL, 1);
    update(NULL);
    run_task();
    run_task();
    update_by(ECS__DEPLOYMENT_STRATEGY__VALUE__BLUE_GREEN);
    ck_assert_source(1, STATE__SHIFT_STAGE__SHIFT_RECONCILE_SERVICE);
    report(worker, 1, STATE__TASK_STATE__TASK_STOPPED, 0, w.now_ms, "");
    update(NULL);
    ck_assert_source(2, STATE__SHIFT_STAGE__SHIFT_PRE_SCALE_UP);
}

TEST(a_first_shift_keeps_the_traffic_that_it_has)
{
    begin_shifting(ALL);
    update(NULL);
    ck_assert_source(1, STATE__SHIFT_STAGE__SHIFT_PRE_SCALE_UP);
    ck_assert_shares(PRODUCTION, WEB_ARN, 0, OTHER_ARN, 100);
    ck_assert_uint_eq(run_task(), WEB_SEQ);
    GO(CLEAN_UP, ALL);
    ck_assert_shares(PRODUCTION, OTHER_ARN, 0, WEB_ARN, 100);
}

TEST(a_rolling_deployment_follows_a_first_shift_into_its_group)
{
    struct wanted wanted;

    begin_shifting(ALL);
    want(&wanted, ECS__DEPLOYMENT_STRATEGY__VALUE__ROLLING);
    wanted.balancer.advanced_configuration = NULL;
    update(&wanted);
    ck_assert_refused(INVALID, "Without advancedConfiguration the service stays in the target "
                               "group that has its traffic now: name " OTHER_ARN ".");
    update_by(ECS__DEPLOYMENT_STRATEGY__VALUE__ROLLING);
    ck_assert_shares(PRODUCTION, WEB_ARN, 0, OTHER_ARN, 100);
    ck_assert_uint_eq(run_task(), OTHER_SEQ);
}

TEST(tasks_to_which_no_rule_forwards_are_not_blue)
{
    begin_shifting(0);
    update(NULL);
    ck_assert_source(0, STATE__SHIFT_STAGE__SHIFT_RECONCILE_SERVICE);
}

TEST(traffic_does_not_go_back_to_a_revision_without_tasks)
{
    begin(ECS__DEPLOYMENT_STRATEGY__VALUE__BLUE_GREEN);
    update(NULL);
    ck_assert_uint_eq(run_task(), WEB_SEQ);
    GO(CLEAN_UP, ALL);
    report(worker, 1, STATE__TASK_STATE__TASK_STOPPED, 0, w.now_ms, "");
    BACK(SCALE_UP, ALL);
    update(NULL);
    ck_assert_source(2, STATE__SHIFT_STAGE__SHIFT_PRE_SCALE_UP);
    ck_assert_shares(PRODUCTION, OTHER_ARN, 0, WEB_ARN, 100);
}

/* ---- somebody else */

static void ck_assert_stage(State__ShiftStage stage, bool is_held)
{
    State__ServiceDeployment *record = record_of(shifting());

    ck_assert_int_eq(record->shift->stage, stage);
    ck_assert_int_eq(record->shift->held_until_ms > w.now_ms, is_held);
    state__service_deployment__free_unpacked(record, NULL);
}

TEST(what_somebody_else_has_changed_stays_and_stops_the_deployment)
{
    State__Service *record;
    uint64_t told;

    begin(ECS__DEPLOYMENT_STRATEGY__VALUE__CANARY);
    update(NULL);
    GO(PRODUCTION_TRAFFIC_SHIFT, 50);
    forward_all(PRODUCTION, WEB_ARN, OTHER_ARN);
    GO(PRE_PRODUCTION_TRAFFIC_SHIFT, 50);
    ck_assert_stage(STATE__SHIFT_STAGE__SHIFT_PRODUCTION_TRAFFIC_SHIFT, true);
    ck_assert_shares(PRODUCTION, OTHER_ARN, 1, WEB_ARN, 0);
    ck_assert_event(service,
                    "(service web) waits with its deployment, since somebody else has changed how "
                    "requests are forwarded. To go on, the rule " PRODUCTION
                    " has to forward 5.0 % to " WEB_ARN ", and all else to " OTHER_ARN ".");
    record = service_of(service);
    told = record->event_count;
    state__service__free_unpacked(record, NULL);
    w.now_ms += 20000;
    GO(PRE_PRODUCTION_TRAFFIC_SHIFT, 50);
    record = service_of(service);
    ck_assert_uint_eq(record->event_count, told);
    state__service__free_unpacked(record, NULL);
    BACK(CLEAN_UP, 0); /* That is how it is already. */
    ck_assert_stage(STATE__SHIFT_STAGE__SHIFT_CLEAN_UP, false);
}

TEST(a_rule_that_is_gone_stops_it)
{
    scope(forward_fini) struct forward forward = {0};

    begin(ECS__DEPLOYMENT_STRATEGY__VALUE__BLUE_GREEN);
    update(NULL);
    ck_assert_int_eq(forward_find(w.txn, PRODUCTION, &forward), 0);
    ck_assert_int_eq(table_del_listener(w.txn, forward.listener), 0);
    GO(SCALE_UP, 0);
    ck_assert_stage(STATE__SHIFT_STAGE__SHIFT_PRE_SCALE_UP, true);
    ck_assert_int_eq(table_put_listener(w.txn, forward.listener), 0);
    GO(SCALE_UP, 0);
    ck_assert_stage(STATE__SHIFT_STAGE__SHIFT_SCALE_UP, false);
}

/* ---- other strategies */

TEST(a_rolling_deployment_stays_in_its_group)
{
    struct wanted wanted;

    ck_assert_uint_eq(begin(ECS__DEPLOYMENT_STRATEGY__VALUE__BLUE_GREEN), OTHER_SEQ);
    want(&wanted, ECS__DEPLOYMENT_STRATEGY__VALUE__ROLLING);
    update(&wanted);
    ck_assert_done();
    ck_assert_uint_eq(run_task(), OTHER_SEQ);
    wanted.balancer.advanced_configuration = NULL;
    update(&wanted);
    ck_assert_refused(INVALID, "Without advancedConfiguration the service stays in the target "
                               "group that has its traffic now: name " OTHER_ARN ".");
    wanted.balancer.target_group_arn = OTHER_ARN;
    update(&wanted);
    ck_assert_done();
    ck_assert_uint_eq(run_task(), OTHER_SEQ);
}

TEST(a_rolling_service_begins_to_shift_from_its_group)
{
    struct wanted wanted;

    furnish();
    service = create_balanced("web", "web", 1, WEB_ARN, -1);
    ck_assert_uint_eq(run_task(), WEB_SEQ);
    note(NULL, primary());
    want(&wanted, ECS__DEPLOYMENT_STRATEGY__VALUE__LINEAR);
    update(&wanted);
    ck_assert_done();
    ck_assert_uint_eq(run_task(), OTHER_SEQ);
    GO(SCALE_UP, 0);
    ck_assert_shares(PRODUCTION, WEB_ARN, 100, OTHER_ARN, 0);
}

/* ---- refusals */

TEST(what_cannot_shift_is_refused_in_ecs_words)
{
    struct wanted wanted;

    furnish();
    add_group(5, "foreign", NULL, NULL, 2);
    add_group(6, "own", "ip", NULL, 0);
    want(&wanted, ECS__DEPLOYMENT_STRATEGY__VALUE__LINEAR);
    wanted.balancer.advanced_configuration = NULL;
    create(&wanted);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_CLIENT,
                      "advancedConfiguration field is required for all loadBalancers when using "
                      "the linear deployment strategy");
    want(&wanted, ECS__DEPLOYMENT_STRATEGY__VALUE__LINEAR);
    wanted.advanced.production_listener_rule = RULE("0000000000000001/1000000000000002");
    create(&wanted);
    ck_assert_refused(INVALID, "The listener rule " RULE(
                                   "0000000000000001/1000000000000002") " does not exist, or does "
                                                                        "not forward to target "
                                                                        "groups.");
    want(&wanted, ECS__DEPLOYMENT_STRATEGY__VALUE__LINEAR);
    wanted.advanced.alternate_target_group_arn = GROUP("foreign", "0000000000000005");
    create(&wanted);
    ck_assert_refused(INVALID, "The target groups and the listener rule " PRODUCTION
                               " belong to different load balancers.");
    wanted.advanced.alternate_target_group_arn = GROUP("own", "0000000000000006");
    create(&wanted);
    ck_assert_refused(INVALID,
                      "The provided target group " GROUP(
                          "own", "0000000000000006") " has target type ip, which is incompatible "
                                                     "with the bridge network mode specified in "
                                                     "the task definition.");
}

SUITE(.set_up = world_open, .tear_down = world_close);
