/* Tests that what happens to a task's machine does not count as the task's failure. */
#include "server/api/operator/services/event_reasons.h"
#include "server/model/task/interruption.h"
#include "tests/unit/volume_job_world.h"

#define LEASE_REASON LEASE_EXPIRED_PREFIX "the task was killed"

static uint64_t service;

static void open_at(uint32_t level)
{
    world_reopen_at(level);
    rejoin(W1);
    add_group(WEB_SEQ, "web", NULL, NULL, 1);
    define("web", NULL);
    service = create_balanced("web", "web", 1, WEB_ARN, -1);
}

static uint32_t failure_event_count(void)
{
    struct task_failures failures = {0};

    ck_assert_int_eq(events_find_failures(w.txn, service, &failures), 0);
    free(failures.newest);
    return failures.count;
}

static const struct {
    const char *reason;
    uint32_t level;
    bool has_run;
    bool counts_in_apply, counts_in_events;
} stops[] = {
    {REBOOTED_REASON, CURRENT_LEVEL, true, false, false},
    {REBOOTED_REASON, CURRENT_LEVEL, false, false, false},
    {SHUTDOWN_REASON, CURRENT_LEVEL, true, false, false},
    {KILLED_WITH_AGENT_REASON, CURRENT_LEVEL, true, false, false},
    {"The task's supervisor was killed", CURRENT_LEVEL, true, true, true},
    {LEASE_REASON, CURRENT_LEVEL, true, false, false},
    {"Essential container in task exited", CURRENT_LEVEL, true, true, true},
    {"CannotPullContainerError: " REBOOTED_REASON, CURRENT_LEVEL, false, true, true},
    {REBOOTED_REASON, 3, true, true, false},
};

TEST(only_a_tasks_own_stop_is_counted_and_delays_the_next, .rows = ROWS(stops))
{
    scope(deployment_record_free) State__Deployment *deployment = NULL;
    const uint64_t started_ms = stops[_i].has_run ? w.now_ms : 0;

    open_at(stops[_i].level);
    for (unsigned task = 1; task <= 3; task++) {
        place_tasks(service, primary_of(service), task, 1, W1);
        report(W1, task, STATE__TASK_STATE__TASK_STOPPED, started_ms, w.now_ms, stops[_i].reason);
    }
    deployment = deployment_of(service, primary_of(service));
    ck_assert_uint_eq(deployment->failed_tasks, stops[_i].counts_in_apply ? 3 : 0);
    ck_assert_int_eq(deployment->start_after_ms > 0, stops[_i].counts_in_apply);
    ck_assert_uint_eq(failure_event_count(), stops[_i].counts_in_events ? 3 : 0);
}

static void start_breaker(void)
{
    call("UpdateService", "{'service':'web','forceNewDeployment':true,'deploymentConfiguration':"
                          "{'deploymentCircuitBreaker':{'enable':true,'rollback':false}}}");
    ck_assert_done();
}

TEST(only_crashes_trip_the_circuit_breaker, .rows = 2)
{
    scope(deployment_record_free) State__Deployment *deployment = NULL;

    open_at(CURRENT_LEVEL);
    start_breaker();
    for (unsigned task = 1; task <= 3; task++) {
        place_tasks(service, primary_of(service), task, 1, W1);
        report(W1, task, STATE__TASK_STATE__TASK_STOPPED, w.now_ms, w.now_ms,
               _i ? "crashed" : REBOOTED_REASON);
    }
    deployment = deployment_of(service, primary_of(service));
    ck_assert_int_eq(deployment->rollout_state == STATE__ROLLOUT_STATE__ROLLOUT_FAILED, _i);
}

TEST(a_task_that_waits_for_its_lost_worker_fails_no_health_check, .rows = 2)
{
    scope(deployment_record_free) State__Deployment *deployment = NULL;
    const bool is_counted = _i == 0;

    open_at(is_counted ? 3 : CURRENT_LEVEL);
    call("TagResource", "{'resourceArn':'arn:aws:ecs:us-east-1:000000000000:service/default/web',"
                        "'tags':[{'key':'cais:lost-after','value':'never'}]}");
    ck_assert_done();
    place_tasks(service, primary_of(service), 1, 1, W1);
    report_running(W1, 1, 4001, NULL);
    lose_worker(W1);
    report_target_health(WEB_SEQ, 1, STATE__HEALTH_STATE__HEALTH_UNHEALTHY, "Target.Timeout",
                         false);
    deployment = deployment_of(service, primary_of(service));
    ck_assert_uint_eq(deployment->failed_tasks, is_counted);
    ck_assert_uint_eq(failure_event_count(), is_counted);
}

SUITE(.set_up = world_open, .tear_down = world_close);
