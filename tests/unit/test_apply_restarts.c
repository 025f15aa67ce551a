/* Test what the label cais.restart means for a service. */
#include "server/model/task/interruption.h"
#include "server/model/task/restart_rule.h"
#include "tests/unit/apply_world.h"

#define EXITED "Essential container in task exited"

enum { TASK = 10, NO_EXIT = -1 };

static uint64_t service, worker;

/* Report the task, whose program has just exited with `code` or was restarted after that. */
static void report_program(State__TaskState state, int code, uint32_t restarts, const char *reason)
{
    State__Container container = STATE__CONTAINER__INIT, *containers[] = {&container};
    Command__TaskReport line = COMMAND__TASK_REPORT__INIT, *lines[] = {&line};
    Command__ReportTasks body = COMMAND__REPORT_TASKS__INIT;
    const bool is_running = state == STATE__TASK_STATE__TASK_RUNNING;

    container.name = "main";
    container.state = state;
    container.has_exit_code = !is_running && code != NO_EXIT;
    container.exit_code = container.has_exit_code ? code : 0;
    container.restart_count = restarts;
    line.task_id = id_of(TASK);
    line.state = state;
    line.reason = (char *)reason;
    line.cause = code == NO_EXIT ? "" : "container main, exit code N";
    line.stop_code = is_running ? 0 : STATE__STOP_CODE__STOP_ESSENTIAL_CONTAINER_EXITED;
    line.containers = containers;
    line.n_containers = 1;
    body.worker_seq = worker;
    body.session = 1;
    body.reports = lines;
    body.n_reports = 1;
    APPLY(REPORT_TASKS, report_tasks, &body);
    ck_assert_done();
}

/* Create a service that wants two tasks, and run one of them. */
static void run_with_rule(const char *rule)
{
    Ecs__MapEntry label = ECS__MAP_ENTRY__INIT, *labels[] = {&label};
    Ecs__ContainerDefinition container = ECS__CONTAINER_DEFINITION__INIT;
    Ecs__ContainerDefinition *containers[] = {&container};
    Ecs__RegisterTaskDefinitionRequest request = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    Command__RegisterTaskDefinition body = COMMAND__REGISTER_TASK_DEFINITION__INIT;

    label.key = RESTART_LABEL;
    label.value = (char *)rule;
    container.name = "main";
    container.image = "web";
    container.docker_labels = labels;
    container.n_docker_labels = 1;
    request.family = "web";
    request.container_definitions = containers;
    request.n_container_definitions = 1;
    body.request = &request;
    create_cluster("default");
    APPLY(REGISTER_TASK_DEFINITION, register_task_definition, &body);
    worker = register_worker(1, "default", 1024, 1024, 1);
    service = create_service("web", "web", 2, 1);
    place_tasks(service, 1, TASK, 1, worker);
    report_program(STATE__TASK_STATE__TASK_RUNNING, NO_EXIT, 0, "");
}

static void check_counts(uint32_t desired, uint32_t completed, uint32_t abandoned)
{
    State__Service *record = service_of(service);

    ck_assert_uint_eq(record->desired_count, desired);
    ck_assert_uint_eq(record->completed_tasks, completed);
    ck_assert_uint_eq(record->abandoned_tasks, abandoned);
    state__service__free_unpacked(record, NULL);
}

static uint32_t failed_tasks(void)
{
    State__Deployment *deployment = deployment_of(service, 1);
    const uint32_t count = deployment->failed_tasks;

    state__deployment__free_unpacked(deployment, NULL);
    return count;
}

static const struct {
    const char *rule, *reason;
    uint32_t level;
    int code;
    uint32_t restarts, completed, abandoned;
} endings[] = {
    {"on-failure", EXITED, CURRENT_LEVEL, 0, .completed = 1},
    {"on-failure", EXITED, 3, .code = 0}, /* Level 3 replaces it. */
    {"on-failure", EXITED, CURRENT_LEVEL,
     .code = 1}, /* An older worker does not restart it in place. */
    {"on-failure", REBOOTED_REASON, CURRENT_LEVEL, .code = NO_EXIT},
    {"on-failure", LEASE_EXPIRED_PREFIX "x", CURRENT_LEVEL, .code = 0},
    {"on-failure:2", EXITED, CURRENT_LEVEL, 1, .restarts = 1},
    {"on-failure:2", EXITED, CURRENT_LEVEL, 1, .restarts = 2, .abandoned = 1},
    {"no", EXITED, CURRENT_LEVEL, 0, .completed = 1},
    {"no", EXITED, CURRENT_LEVEL, 1, .abandoned = 1},
    {"no", REBOOTED_REASON, CURRENT_LEVEL, NO_EXIT, .abandoned = 1},
    {"always", EXITED, CURRENT_LEVEL, .code = 0},
    {"on-failure:", EXITED, CURRENT_LEVEL, .code = 0}, /* An invalid rule is none. */
};

/* The scheduler would replace the task as soon as it is STOPPING. */
TEST(a_task_that_ends_for_good_is_taken_off_the_desired_count_once, .rows = ROWS(endings))
{
    const uint32_t completed = endings[_i].completed, abandoned = endings[_i].abandoned;

    world_reopen_at(endings[_i].level);
    run_with_rule(endings[_i].rule);
    report_program(STATE__TASK_STATE__TASK_STOPPING, endings[_i].code, endings[_i].restarts,
                   endings[_i].reason);
    check_counts(2 - completed - abandoned, completed, abandoned);
    report_program(STATE__TASK_STATE__TASK_STOPPED, endings[_i].code, endings[_i].restarts,
                   endings[_i].reason);
    check_counts(2 - completed - abandoned, completed, abandoned);
    ck_assert(completed + abandoned == 0 || failed_tasks() == 0);
    update_service("web", 2, NULL, false);
    check_counts(2, 0, 0);
}

TEST(a_task_that_was_stopped_or_is_outdated_does_not_lower_the_count, .rows = 2)
{
    run_with_rule("no");
    if (_i == 0)
        stop_task(id_of(TASK), "by hand");
    else
        update_service("web", -1, NULL, true);
    report_program(STATE__TASK_STATE__TASK_STOPPED, 0, 0, EXITED);
    check_counts(2, 0, 0);
}

TEST(restarts_in_place_count_as_failures_except_in_a_burst)
{
    run_with_rule("always");
    report_program(STATE__TASK_STATE__TASK_RUNNING, 1, 1, "");
    ck_assert_event(service, "(service web) (task 0000000000000000000000000000000a) failed and was "
                             "restarted (container main, exit code N).");
    report_program(STATE__TASK_STATE__TASK_RUNNING, 1, 2, "");
    ck_assert_uint_eq(failed_tasks(), 1);
    w.now_ms += 1000;
    report_program(STATE__TASK_STATE__TASK_RUNNING, NO_EXIT, 3, ""); /* After exit code 0. */
    ck_assert_uint_eq(failed_tasks(), 1);
    report_program(STATE__TASK_STATE__TASK_RUNNING, 1, 4, "");
    ck_assert_uint_eq(failed_tasks(), 2);
}

SUITE(.set_up = world_open, .tear_down = world_close);
