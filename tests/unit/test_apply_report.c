/* Test reports in which the task's state does not change. */
#include "tests/unit/apply_world.h"
#include "tests/unit/target_world.h"

static uint64_t worker;
static State__NetworkInterface *interface; /* Of the next report. */

/* Report the task with this container. Return whether the report contains an update. */
static bool report_as(State__TaskState state, State__Container *container)
{
    Command__TaskReport line = COMMAND__TASK_REPORT__INIT, *lines[] = {&line};
    Command__ReportTasks body = COMMAND__REPORT_TASKS__INIT;
    State__TaskStatus *status = status_of(1);
    bool is_update;

    line.task_id = id_of(1);
    line.state = state;
    line.containers = &container;
    line.n_containers = 1;
    line.interface = interface;
    body.worker_seq = worker;
    body.session = 1;
    body.reports = lines;
    body.n_reports = 1;
    is_update = report_changes_task(status, &line);
    state__task_status__free_unpacked(status, NULL);
    APPLY(REPORT_TASKS, report_tasks, &body);
    ck_assert_done();
    return is_update;
}

static bool report_container(State__Container *container)
{
    return report_as(STATE__TASK_STATE__TASK_RUNNING, container);
}

static void expect_reason(const char *reason)
{
    State__TaskStatus *status = status_of(1);

    ck_assert_int_eq(status->state, STATE__TASK_STATE__TASK_PENDING);
    ck_assert_str_eq(status->containers[0]->reason, reason);
    state__task_status__free_unpacked(status, NULL);
}

/* Nothing else about a pending task counts as an update, because thousands may start at once. */
TEST(a_pending_container_shows_why_it_waits)
{
    State__Container container = STATE__CONTAINER__INIT;

    worker = register_worker(1, "", 4096, 4096, 1);
    register_definition("web", 100, 100, 0);
    place_tasks(create_service("web", "web", 1, 1), 1, 1, 1, worker);
    container.name = "main";
    container.state = STATE__TASK_STATE__TASK_PENDING;
    ck_assert(!report_as(STATE__TASK_STATE__TASK_PENDING, &container));
    container.reason = "Pulling image: 1 of 2 MB";
    ck_assert(report_as(STATE__TASK_STATE__TASK_PENDING, &container));
    ck_assert(!report_as(STATE__TASK_STATE__TASK_PENDING, &container));
    expect_reason("Pulling image: 1 of 2 MB");
    container.reason = "";
    ck_assert(report_as(STATE__TASK_STATE__TASK_PENDING, &container));
    expect_reason("");
    ck_assert(!report_as(STATE__TASK_STATE__TASK_PENDING, &container));
}

TEST(a_pending_task_gets_its_address_from_level_3_on, .rows = 2)
{
    State__NetworkInterface reported = STATE__NETWORK_INTERFACE__INIT;
    State__Container container = STATE__CONTAINER__INIT;
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    char address[] = "10.96.0.7";

    world_reopen_at(_i ? CURRENT_LEVEL : 2);
    worker = register_worker(1, "", 4096, 4096, 1);
    register_definition("web", 100, 100, 0);
    place_tasks(create_service("web", "web", 1, 1), 1, 1, 1, worker);
    container.name = "main";
    reported.address = address;
    interface = &reported;
    ck_assert(report_as(STATE__TASK_STATE__TASK_PENDING, &container));
    interface = NULL;
    status = status_of(1);
    ck_assert_int_eq(status->state, STATE__TASK_STATE__TASK_PENDING);
    ck_assert_str_eq(status->interface ? status->interface->address : "", _i ? address : "");
}

TEST(containers_are_shown_as_they_are_now)
{
    State__Container container = STATE__CONTAINER__INIT;
    State__TaskStatus *status;

    worker = register_worker(1, "", 4096, 4096, 1);
    register_definition("web", 100, 100, 0);
    place_tasks(create_service("web", "web", 1, 1), 1, 1, 1, worker);
    container.name = "side";
    container.state = STATE__TASK_STATE__TASK_RUNNING;
    ck_assert(report_container(&container));
    ck_assert(!report_container(&container));
    container.state = STATE__TASK_STATE__TASK_STOPPED;
    container.has_exit_code = true;
    container.exit_code = 3;
    ck_assert(report_container(&container));
    status = status_of(1);
    ck_assert_int_eq(status->state, STATE__TASK_STATE__TASK_RUNNING);
    ck_assert_int_eq(status->containers[0]->state, STATE__TASK_STATE__TASK_STOPPED);
    ck_assert_int_eq(status->containers[0]->exit_code, 3);
    state__task_status__free_unpacked(status, NULL);
    ck_assert(!report_container(&container));
}

/* The worker's text is truncated, and the program's output can be anything. */
TEST(a_service_event_reports_why_a_task_died)
{
    Command__TaskReport line = COMMAND__TASK_REPORT__INIT, *lines[] = {&line};
    Command__ReportTasks body = COMMAND__REPORT_TASKS__INIT;
    scope(text_free) char *event = NULL;
    uint64_t service;

    worker = register_worker(1, "", 4096, 4096, 1);
    register_definition("web", 100, 100, 0);
    service = create_service("web", "web", 1, 1);
    place_tasks(service, 1, 1, 1, worker);
    line.task_id = id_of(1);
    line.state = STATE__TASK_STATE__TASK_STOPPED;
    line.started_ms = 1;
    line.stop_code = STATE__STOP_CODE__STOP_ESSENTIAL_CONTAINER_EXITED;
    line.reason = "Essential container in task exited";
    line.cause = "container app, exit code 1: Error: no port";
    body.worker_seq = worker;
    body.session = 1;
    body.reports = lines;
    body.n_reports = 1;
    APPLY(REPORT_TASKS, report_tasks, &body);
    ck_assert_done();
    event = newest_event(service);
    ck_assert_ptr_nonnull(strstr(event, " stopped: Essential container in task exited (container "
                                        "app, exit code 1: Error: no port)."));
}

SUITE(.set_up = world_open, .tear_down = world_close);
