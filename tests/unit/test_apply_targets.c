/* Test service tasks as load balancer targets. */
#include "server/api/elbv2/targets.h"
#include "server/manager/features/balancing/verdicts.h"
#include "tests/unit/target_world.h"

#define RUNNING      STATE__TASK_STATE__TASK_RUNNING
#define DEACTIVATING STATE__TASK_STATE__TASK_DEACTIVATING
#define STOPPED      STATE__TASK_STATE__TASK_STOPPED
#define HEALTHY      STATE__HEALTH_STATE__HEALTH_HEALTHY
#define UNHEALTHY    STATE__HEALTH_STATE__HEALTH_UNHEALTHY

static uint64_t worker, service;

/* Create the service "web" with tasks 1 to `count` running on ports 4001 and up. */
static void create_fixtures(const char *delay, int grace_s, unsigned count)
{
    create_cluster("default");
    add_group(WEB_SEQ, "web", NULL, delay, 1);
    define("web", NULL);
    worker = register_worker(1, "default", 1024, 1024, 1);
    service = create_balanced("web", "web", (int)count, WEB_ARN, grace_s);
    ck_assert_done();
    place_tasks(service, primary_of(service), 1, count, worker);
    for (unsigned i = 1; i <= count; i++)
        report_running(worker, i, 4000 + i, NULL);
}

static const struct changed_task *change_of(unsigned task)
{
    for (size_t i = 0; i < w.changes.count; i++)
        if (w.changes.items[i].kind == CHANGE_TASK && w.changes.items[i].seq == task_seq(task))
            return &w.changes.items[i].task;
    ck_abort_msg("task %u did not change", task);
}

static void ck_assert_drains(unsigned task, State__TaskState state, uint64_t until_ms)
{
    State__TaskStatus *status = status_of(task);

    ck_assert_int_eq(status->state, state);
    ck_assert_uint_eq(status->drain_until_ms, until_ms);
    ck_assert(status->desired_stopped);
    state__task_status__free_unpacked(status, NULL);
}

static uint32_t failures(void)
{
    State__Deployment *deployment = deployment_of(service, primary_of(service));
    uint32_t count = deployment->failed_tasks;

    state__deployment__free_unpacked(deployment, NULL);
    return count;
}

TEST(a_task_that_runs_is_a_target_at_its_port_of_the_machine)
{
    State__TaskStatus *status;

    create_fixtures(NULL, -1, 1);
    status = status_of(1);
    ck_assert_uint_eq(status->n_targets, 1);
    ck_assert_uint_eq(status->targets[0]->group_seq, WEB_SEQ);
    ck_assert_str_eq(status->targets[0]->address, "127.0.0.1");
    ck_assert_uint_eq(status->targets[0]->port, 4001);
    ck_assert_int_eq(status->targets[0]->health->state, STATE__HEALTH_STATE__HEALTH_UNKNOWN);
    ck_assert_int_eq(change_of(1)->targets, STATE__HEALTH_STATE__HEALTH_UNKNOWN);
    ck_assert_event(service, "(service web) registered 1 targets in (target-group " WEB_ARN ")");
    state__task_status__free_unpacked(status, NULL);
}

TEST(one_with_an_address_of_its_own_is_reached_there)
{
    State__TaskStatus *status;

    create_fixtures(NULL, -1, 0);
    place_tasks(service, primary_of(service), 1, 1, worker);
    report_running(worker, 1, 0, "10.64.0.9");
    status = status_of(1);
    ck_assert_str_eq(status->targets[0]->address, "10.64.0.9");
    ck_assert_uint_eq(status->targets[0]->port, 80);
    state__task_status__free_unpacked(status, NULL);
}

TEST(a_task_s_targets_drain_before_its_worker_gets_the_stop_order)
{
    create_fixtures("60", -1, 1);
    w.now_ms += 1000;
    stop_task(id_of(1), "enough");
    ck_assert_drains(1, DEACTIVATING, w.now_ms + 60000);
    ck_assert(!change_of(1)->is_order);
    ck_assert_event(service, "(service web) has begun draining connections on 1 tasks.");
    report_target_health(WEB_SEQ, 1, 0, NULL, true);
    ck_assert_drains(1, DEACTIVATING, 0);
    ck_assert(change_of(1)->is_order);
    report_target_health(WEB_SEQ, 1, 0, NULL, true); /* A duplicate report. */
    ck_assert_uint_eq(w.changes.count, 0);
}

TEST(a_task_in_two_groups_drains_in_both)
{
    Ecs__LoadBalancer both[2], *balancers[] = {&both[0], &both[1]};
    Ecs__UpdateServiceRequest request = ECS__UPDATE_SERVICE_REQUEST__INIT;
    Command__UpdateService body = COMMAND__UPDATE_SERVICE__INIT;

    create_fixtures("60", -1, 0);
    add_group(API_SEQ, "api", "instance", "90", 1);
    fill_balancer(&both[0], WEB_ARN);
    fill_balancer(&both[1], API_ARN);
    request.service = "web";
    request.load_balancers = balancers;
    request.n_load_balancers = 2;
    body.request = &request;
    body.deployment_id = "ecs-svc/1000000000000000002";
    APPLY(UPDATE_SERVICE, update_service, &body);
    place_tasks(service, primary_of(service), 1, 1, worker);
    report_running(worker, 1, 4001, NULL);
    stop_task(id_of(1), "enough");
    ck_assert_drains(1, DEACTIVATING, w.now_ms + 90000); /* The longer delay. */
    report_target_health(WEB_SEQ, 1, 0, NULL, true);
    ck_assert_drains(1, DEACTIVATING, w.now_ms + 90000);
    ck_assert(!change_of(1)->is_order);
    report_target_health(API_SEQ, 1, 0, NULL, true);
    ck_assert_drains(1, DEACTIVATING, 0);
    ck_assert(change_of(1)->is_order);
}

TEST(a_task_of_a_task_set_is_in_the_group_of_that)
{
    Ecs__DeploymentController external = ECS__DEPLOYMENT_CONTROLLER__INIT;
    Ecs__CreateServiceRequest service_request = ECS__CREATE_SERVICE_REQUEST__INIT;
    Command__CreateService create = COMMAND__CREATE_SERVICE__INIT;
    Ecs__CreateTaskSetRequest request = ECS__CREATE_TASK_SET_REQUEST__INIT;
    Command__CreateTaskSet body = COMMAND__CREATE_TASK_SET__INIT;
    Ecs__LoadBalancer balancer, *balancers[] = {&balancer};
    State__TaskStatus *status;
    uint64_t seq;

    create_fixtures(NULL, -1, 0);
    external.has_type = true;
    external.type = ECS__DEPLOYMENT_CONTROLLER_TYPE__VALUE__EXTERNAL;
    service_request.service_name = "sets";
    service_request.deployment_controller = &external;
    create.request = &service_request;
    create.deployment_id = "ecs-svc/1000000000000000003";
    APPLY(CREATE_SERVICE, create_service, &create);
    seq = w.result->seq;
    fill_balancer(&balancer, WEB_ARN);
    request.service = "sets";
    request.task_definition = "web";
    request.load_balancers = balancers;
    request.n_load_balancers = 1;
    body.request = &request;
    body.deployment_id = "ecs-svc/1000000000000000004";
    APPLY(CREATE_TASK_SET, create_task_set, &body);
    ck_assert_done();
    ck_assert_uint_eq(services_in(WEB_SEQ), 2);
    place_tasks(seq, 2, 1, 1, worker);
    ck_assert_done();
    report_running(worker, 1, 4001, NULL);
    status = status_of(1);
    ck_assert_uint_eq(status->n_targets, 1);
    state__task_status__free_unpacked(status, NULL);
    stop_task(id_of(1), "enough");
    ck_assert_event(seq, "(service sets, taskSet ecs-svc/1000000000000000004) has begun draining "
                         "connections on 1 tasks.");
}

TEST(a_second_stop_does_not_shorten_draining)
{
    create_fixtures("60", -1, 1);
    stop_task(id_of(1), "enough");
    w.now_ms += 1000;
    stop_task(id_of(1), "at once");
    ck_assert_drains(1, DEACTIVATING, w.now_ms + 59000);
}

TEST(tasks_that_the_scheduler_stops_together_cause_one_draining_event)
{
    uint64_t seqs[3];
    Command__StopTasks body = COMMAND__STOP_TASKS__INIT;

    create_fixtures(NULL, -1, 3);
    for (unsigned i = 0; i < 3; i++)
        seqs[i] = task_seq(i + 1);
    body.service_seq = service;
    body.task_seqs = seqs;
    body.n_task_seqs = 3;
    APPLY(STOP_TASKS, stop_tasks, &body);
    ck_assert_drains(3, DEACTIVATING, w.now_ms + 300000);
    ck_assert_event(service, "(service web) has begun draining connections on 3 tasks.");
}

TEST(without_a_delay_nothing_drains)
{
    create_fixtures("0", -1, 1);
    stop_task(id_of(1), "enough");
    ck_assert_drains(1, RUNNING, 0);
    ck_assert(change_of(1)->is_order);
    ck_assert_event(service, "(service web) deregistered 1 targets in (target-group " WEB_ARN ")");
}

TEST(a_task_that_ends_by_itself_drains_nothing)
{
    create_fixtures(NULL, -1, 2);
    report(worker, 1, STOPPED, 0, 0, "exit");
    ck_assert_drains(1, STOPPED, 0);
    stop_task(id_of(2), "enough");
    report(worker, 2, STOPPED, 0, 0, "exit"); /* While it drains. */
    ck_assert_drains(2, STOPPED, 0);
}

TEST(tasks_of_a_lost_worker_drain_nothing)
{
    create_fixtures(NULL, -1, 1);
    lose_worker(worker);
    ck_assert_drains(1, STOPPED, 0);
}

TEST(a_task_that_does_not_run_yet_drains_nothing)
{
    create_fixtures(NULL, -1, 0);
    place_tasks(service, primary_of(service), 1, 1, worker);
    stop_task(id_of(1), "enough");
    ck_assert(change_of(1)->is_order);
    report_running(worker, 1, 4001, NULL);
    ck_assert_drains(1, RUNNING, 0);
    ck_assert_int_eq(change_of(1)->targets, STATE__HEALTH_STATE__HEALTH_NONE);
}

/* A `drain_ms` of 0 means no deadline. */
static void drain_worker(uint64_t drain_ms)
{
    Ecs__UpdateContainerInstancesStateRequest request =
        ECS__UPDATE_CONTAINER_INSTANCES_STATE_REQUEST__INIT;
    Command__UpdateContainerInstancesState body = COMMAND__UPDATE_CONTAINER_INSTANCES_STATE__INIT;

    request.has_status = true;
    request.status = ECS__CONTAINER_INSTANCE_STATUS__VALUE__DRAINING;
    body.request = &request;
    body.worker = "w";
    body.drain_ms = drain_ms;
    APPLY(UPDATE_CONTAINER_INSTANCES_STATE, update_container_instances_state, &body);
    ck_assert_done();
}

TEST(a_workers_deadline_bounds_it)
{
    uint64_t start_ms;

    create_fixtures(NULL, -1, 2);
    start_ms = w.now_ms;
    stop_task(id_of(1), "enough");
    drain_worker(20000);
    /* This also applies to a task that is already draining. */
    ck_assert_drains(1, DEACTIVATING, start_ms + 20000);
    w.now_ms += 1000;
    stop_task(id_of(2), "enough");
    ck_assert_drains(2, DEACTIVATING, start_ms + 20000);
}

static void set_zone(State__ZoneStatus status)
{
    Command__SetZone body = COMMAND__SET_ZONE__INIT;

    body.name = "us-east-1a";
    body.status = status;
    APPLY(SET_ZONE, set_zone, &body);
    ck_assert_done();
}

TEST(a_fenced_zone_waits_for_nothing)
{
    create_fixtures(NULL, -1, 2);
    stop_task(id_of(1), "enough");
    set_zone(STATE__ZONE_STATUS__ZONE_FENCED);
    ck_assert_drains(1, DEACTIVATING, 0);
    ck_assert(change_of(1)->is_order);
    stop_task(id_of(2), "enough");
    ck_assert_drains(2, RUNNING, 0);
}

TEST(in_a_large_fenced_zone_the_leader_ends_the_drains)
{
    struct verdicts *verdicts = verdicts_new(0);
    Command__ReportTargets *body = NULL;
    bool waits;

    create_fixtures("60", -1, 0);
    for (unsigned id = 2; id <= 65; id++)
        worker = register_worker(id, "default", 1024, 1024, 1);
    place_tasks(service, primary_of(service), 1, 1, worker);
    report_running(worker, 1, 4001, NULL);
    stop_task(id_of(1), "enough");
    set_zone(STATE__ZONE_STATUS__ZONE_FENCED);
    ck_assert_drains(1, DEACTIVATING, w.now_ms + 60000);
    ck_assert_int_eq(
        verdicts_decide(verdicts, w.txn, NULL, (struct verdict_time){0, w.now_ms}, &body, &waits),
        0);
    ck_assert_ptr_nonnull(body);
    APPLY(REPORT_TARGETS, report_targets, body);
    ck_assert_drains(1, DEACTIVATING, 0);
    command__report_targets__free_unpacked(body, NULL);
    verdicts_free(verdicts);
}

TEST(an_unhealthy_target_is_reported_and_counts_as_a_failure_once)
{
    create_fixtures(NULL, -1, 1);
    report_target_health(WEB_SEQ, 1, HEALTHY, "", false);
    ck_assert_int_eq(change_of(1)->targets, HEALTHY);
    ck_assert_uint_eq(failures(), 0);
    report_target_health(WEB_SEQ, 1, UNHEALTHY, "Target.Timeout", false);
    ck_assert_int_eq(change_of(1)->targets, UNHEALTHY);
    ck_assert_event(service,
                    "(service web) (task 00000000000000000000000000000001) (instance w) (port "
                    "4001) is unhealthy in (target-group " WEB_ARN ") due to (reason "
                    "Target.Timeout)");
    report_target_health(WEB_SEQ, 1, UNHEALTHY, "Target.Timeout", false);
    ck_assert_uint_eq(w.changes.count, 0);
    report_target_health(WEB_SEQ, 1, UNHEALTHY, "Target.FailedHealthChecks", false);
    ck_assert_uint_eq(failures(), 1);
    report_target_health(WEB_SEQ, 1, HEALTHY, "", false);
    report_target_health(WEB_SEQ, 1, UNHEALTHY, "Target.Timeout", false);
    ck_assert_uint_eq(failures(), 2);
}

static void move_task(unsigned task)
{
    Command__MoveTasks body = COMMAND__MOVE_TASKS__INIT;
    uint64_t seq = task_seq(task);

    body.service_seq = service;
    body.task_seqs = &seq;
    body.n_task_seqs = 1;
    APPLY(MOVE_TASKS, move_tasks, &body);
    ck_assert_done();
}

TEST(within_its_grace_period_it_counts_only_when_it_is_replaced_later)
{
    create_fixtures(NULL, 30, 1);
    w.now_ms += 29000;
    report_target_health(WEB_SEQ, 1, UNHEALTHY, "Target.Timeout", false);
    ck_assert_uint_eq(failures(), 0);
    w.now_ms += 1000;
    move_task(1);
    ck_assert_uint_eq(failures(), 1);
}

TEST(a_task_stopped_as_unhealthy_has_that_stopped_reason)
{
    Command__StopTasks body = COMMAND__STOP_TASKS__INIT;
    State__TaskStatus *status;
    uint64_t seq;

    create_fixtures(NULL, -1, 1);
    report_target_health(WEB_SEQ, 1, UNHEALTHY, "Target.Timeout", false);
    seq = task_seq(1);
    body.service_seq = service;
    body.task_seqs = &seq;
    body.n_task_seqs = 1;
    body.reason = "Scaling activity";
    APPLY(STOP_TASKS, stop_tasks, &body);
    status = status_of(1);
    ck_assert_str_eq(status->stopped_reason,
                     "Task failed ELB health checks in (target-group " WEB_ARN ")");
    state__task_status__free_unpacked(status, NULL);
}

TEST(verdicts_on_what_is_no_target_change_nothing)
{
    create_fixtures(NULL, -1, 1);
    report_target_health(API_SEQ, 1, UNHEALTHY, "Target.Timeout", false);
    ck_assert_uint_eq(w.changes.count, 0);
    report_target_health(WEB_SEQ, 1, 0, NULL, true); /* The target is not draining. */
    ck_assert_uint_eq(w.changes.count, 0);
    report_target_health(WEB_SEQ, 1, 99, "Target.Timeout", false);
    ck_assert_uint_eq(w.changes.count, 0);
}

static void report_registered_target(uint64_t number, State__HealthState state, bool drained)
{
    State__TargetHealth health = STATE__TARGET_HEALTH__INIT;
    Command__TargetVerdict verdict = COMMAND__TARGET_VERDICT__INIT, *verdicts[] = {&verdict};
    Command__ReportTargets body = COMMAND__REPORT_TARGETS__INIT;

    health.state = state;
    verdict.group_seq = WEB_SEQ;
    verdict.number = number;
    verdict.health = &health;
    verdict.drained = drained;
    body.verdicts = verdicts;
    body.n_verdicts = 1;
    APPLY(REPORT_TARGETS, report_targets, &body);
    ck_assert_done();
}

TEST(targets_by_hand_are_judged_and_go_when_they_have_drained)
{
    State__Target targets[2], *pointers[] = {&targets[0], &targets[1]};
    State__TargetGroup *group;

    create_fixtures(NULL, -1, 0);
    group = group_of(WEB_SEQ);
    for (unsigned i = 0; i < 2; i++) {
        state__target__init(&targets[i]);
        targets[i].number = i + 1;
        targets[i].id = "10.0.0.1";
        targets[i].port = 80 + i;
    }
    targets[1].drain_until_ms = w.now_ms + 1000;
    group->targets = pointers;
    group->n_targets = 2;
    ck_assert_int_eq(table_put_target_group(w.txn, group), 0);
    group->targets = NULL;
    group->n_targets = 0;
    state__target_group__free_unpacked(group, NULL);
    report_registered_target(1, HEALTHY, false);
    report_registered_target(2, HEALTHY, true);
    report_registered_target(3, HEALTHY, true);
    group = group_of(WEB_SEQ);
    ck_assert_uint_eq(group->n_targets, 1);
    ck_assert_int_eq(group->targets[0]->health->state, HEALTHY);
    state__target_group__free_unpacked(group, NULL);
}

/* ---- a lab like AWS */

static int count_target(void *count, const struct target *target)
{
    (void)target;
    ++*(size_t *)count;
    return WALK_CONTINUE;
}

static size_t target_count(void)
{
    scope(target_group_record_free) State__TargetGroup *group = group_of(WEB_SEQ);
    size_t count = 0;

    ck_assert_int_eq(targets_read(w.txn, group, count_target, &count), 0);
    return count;
}

/* Tasks 1 and 2 are healthy, and 3 has not been checked yet. */
TEST(only_like_aws_the_targets_of_a_lost_worker_stay_until_they_fail_or_it_returns, .rows = 2)
{
    Command__LoseWorkers loss = COMMAND__LOSE_WORKERS__INIT;
    const bool is_like_aws = _i;

    if (is_like_aws)
        world_reopen_like_aws();
    create_fixtures(NULL, -1, 3);
    for (unsigned task = 1; task <= 2; task++)
        report_target_health(WEB_SEQ, task, HEALTHY, "", false);
    loss.worker_seqs = &worker;
    loss.n_worker_seqs = 1;
    loss.reason = "unreachable";
    loss.grace_ms = 30000;
    APPLY(LOSE_WORKERS, lose_workers, &loss);
    ck_assert_uint_eq(target_count(), is_like_aws ? 2 : 0);
    report_target_health(WEB_SEQ, 1, UNHEALTHY, "Target.Timeout", false);
    ck_assert_uint_eq(target_count(), is_like_aws ? 1 : 0);
    register_worker(1, "default", 1024, 1024, 1);
    report_running(worker, 2, 4002, NULL);
    ck_assert_uint_eq(target_count(), is_like_aws ? 0 : 1);
}

/* Create a balanced service whose only member runs as task 1. */
static void create_member(void)
{
    Ecs__Tag tag = ECS__TAG__INIT, *tags[] = {&tag};
    Ecs__LoadBalancer balancer, *balancers[] = {&balancer};
    Ecs__CreateServiceRequest request = ECS__CREATE_SERVICE_REQUEST__INIT;
    Command__CreateService create = COMMAND__CREATE_SERVICE__INIT;
    State__Member member = STATE__MEMBER__INIT;
    Command__Placement placement = COMMAND__PLACEMENT__INIT, *placements[] = {&placement};
    Command__PlaceTasks place = COMMAND__PLACE_TASKS__INIT;

    create_fixtures("60", -1, 0);
    tag.key = "cais:members";
    tag.value = "on";
    fill_balancer(&balancer, WEB_ARN);
    request.service_name = "peer";
    request.task_definition = "web";
    request.has_desired_count = true;
    request.desired_count = 1;
    request.load_balancers = balancers;
    request.tags = tags;
    request.n_load_balancers = request.n_tags = 1;
    create.request = &request;
    create.deployment_id = "ecs-svc/1000000000000000002";
    APPLY(CREATE_SERVICE, create_service, &create);
    ck_assert_done();
    placement.member = &member;
    placement.task_id = id_of(1);
    placement.worker_seq = worker;
    place.service_seq = service = w.result->seq;
    place.deployment_seq = primary_of(service);
    place.placements = placements;
    place.n_placements = 1;
    APPLY(PLACE_TASKS, place_tasks, &place);
    report_running(worker, 1, 4001, NULL);
}

TEST(a_member_drains_and_stops_while_its_worker_is_lost)
{
    create_member();
    lose_worker(worker);
    ck_assert_int_eq(change_of(1)->phase, TASK_PHASE_RUNNING_SILENT);
    stop_task(id_of(1), "enough");
    ck_assert_int_eq(change_of(1)->phase, TASK_PHASE_DRAINING_SILENT);
    world_check_tables();
    report_target_health(WEB_SEQ, 1, 0, NULL, true);
    ck_assert_int_eq(change_of(1)->phase, TASK_PHASE_STOPPING_SILENT);
    world_check_tables();
}

TEST(a_draining_member_drains_on_when_its_lost_worker_returns)
{
    create_member();
    stop_task(id_of(1), "enough");
    lose_worker(worker);
    ck_assert_int_eq(change_of(1)->phase, TASK_PHASE_DRAINING_SILENT);
    register_worker(1, "default", 1024, 1024, 1);
    report_running(worker, 1, 4001, NULL);
    ck_assert_int_eq(change_of(1)->phase, TASK_PHASE_DRAINING);
    world_check_tables();
}

SUITE(.set_up = world_open, .tear_down = world_close);
