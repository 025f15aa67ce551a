/* Test what becomes of the tasks of a lost worker during and after its grace time. */
#include "tests/unit/task_world.h"

enum { GRACE_MS = 30000, SILENT_MS = 400 };

#define RUNNING STATE__TASK_STATE__TASK_RUNNING
#define STOPPED STATE__TASK_STATE__TASK_STOPPED
#define REASON  "Worker lost: unreachable"

static uint64_t other;

static void lose_with_grace(const char *reason)
{
    Command__LoseWorkers body = COMMAND__LOSE_WORKERS__INIT;

    body.worker_seqs = &worker;
    body.n_worker_seqs = 1;
    body.reason = (char *)reason;
    body.silent_ms = SILENT_MS;
    body.grace_ms = GRACE_MS;
    APPLY(LOSE_WORKERS, lose_workers, &body);
    ck_assert_done();
}

static void ck_assert_task(unsigned id, State__TaskState state, bool desired_stopped,
                           const char *reason)
{
    scope(task_status_record_free) State__TaskStatus *status = status_of(id);

    ck_assert_int_eq(status->state, state);
    ck_assert_int_eq(status->desired_stopped, desired_stopped);
    ck_assert_str_eq(status->stopped_reason, reason);
}

static bool was_ordered(unsigned id)
{
    scope(task_status_record_free) State__TaskStatus *status = status_of(id);

    return status->changed_index == w.index;
}

static bool has_returned(void)
{
    scope(service_record_free) State__Service *record = service_of(service);

    return record->has_returned;
}

/* The worker runs the service's tasks 1 and 2 and the standalone task 3, and is lost. */
static void set_up(void)
{
    world_open();
    create_worker_and_service(0);
    other = register_worker(2, "", 4096, 4096, 1);
    update_service("web", 2, NULL, false);
    place_tasks(service, primary, 1, 2, worker);
    run_task("job", 1, 3, 1);
    for (unsigned id = 1; id <= 3; id++)
        report(worker, id, RUNNING, 0, 0, "");
    lose_with_grace("unreachable");
}

static void come_back(void)
{
    ck_assert_uint_eq(register_worker(1, "", 1024, 1024, 1), worker);
}

TEST(the_service_counts_and_reports_the_loss_at_once_but_nothing_is_ordered_to_stop)
{
    scope(text_free) char *event = newest_event(service);
    scope(worker_usage_record_free) State__WorkerUsage *usage = usage_of(worker);

    ck_assert_uint_eq(usage->running_tasks, 1);
    ck_assert_uint_eq(usage->cpu, 768);
    ck_assert_task(1, RUNNING, true, REASON);
    ck_assert_task(3, RUNNING, false, "");
    ck_assert(!was_ordered(1) && !was_ordered(3));
    ck_assert_deployment(0, 0, 2, 0);
    ck_assert_ptr_nonnull(strstr(event, "(service web) has lost contact with 2 tasks on worker"));
}

/* Start a service's tasks on a new worker, and lose it. Return the events that the loss added. */
static uint64_t lose_new_worker(unsigned id, unsigned tasks)
{
    scope(service_record_free) State__Service *before = NULL, *after = NULL;

    worker = register_worker(id, "", 65536, 65536, 1);
    place_tasks(service, primary, 100 * id, tasks, worker);
    for (unsigned i = 0; i < tasks; i++)
        report(worker, 100 * id + i, RUNNING, 0, 0, "");
    before = service_of(service);
    lose_with_grace("unreachable");
    ck_assert_task(100 * id, RUNNING, true, REASON);
    after = service_of(service);
    return after->event_count - before->event_count;
}

TEST(a_service_gets_no_further_events_while_many_of_its_tasks_are_absent)
{
    scope(text_free) char *event = NULL;

    update_service("web", 30, NULL, false);
    ck_assert_uint_eq(lose_new_worker(3, 1), 1);
    ck_assert_uint_eq(lose_new_worker(4, 30), 1);
    event = newest_event(service);
    ck_assert_ptr_nonnull(strstr(event, "has lost contact with 30 tasks"));
    ck_assert_uint_eq(lose_new_worker(5, 1), 0);
}

TEST(tasks_are_given_up_when_the_grace_time_ends_with_the_first_reason)
{
    w.now_ms += GRACE_MS - SILENT_MS - 1;
    lose_with_grace("again");
    ck_assert_uint_eq(w.changes.count, 0);
    w.now_ms++;
    lose_with_grace("again");
    ck_assert_task(1, STOPPED, true, REASON);
    ck_assert_task(3, STOPPED, true, REASON);
    ck_assert_deployment(0, 0, 0, 0);
}

TEST(a_clock_that_was_ahead_starts_the_grace_time_again)
{
    w.now_ms -= 10 * GRACE_MS;
    lose_with_grace("again");
    ck_assert_task(3, RUNNING, false, "");
    w.now_ms += GRACE_MS;
    lose_with_grace("again");
    ck_assert_task(3, STOPPED, true, REASON);
}

TEST(only_a_report_after_the_return_revives_a_task)
{
    report(worker, 1, RUNNING, 0, 0, "");
    come_back();
    ck_assert_task(1, RUNNING, true, REASON);
    report(worker, 1, RUNNING, 0, 0, "");
    ck_assert_task(1, RUNNING, false, "");
    ck_assert_deployment(1, 0, 1, 0);
    ck_assert(has_returned());
}

TEST(each_loss_has_a_whole_grace_time)
{
    w.now_ms += GRACE_MS / 2;
    come_back();
    report(worker, 1, RUNNING, 0, 0, "");
    lose_with_grace("unreachable");
    w.now_ms += GRACE_MS / 2;
    lose_with_grace("again");
    for (unsigned id = 1; id <= 2; id++)
        ck_assert_task(id, RUNNING, true, REASON);
}

TEST(a_task_that_would_exceed_the_maximum_percent_is_stopped)
{
    place_tasks(service, primary, 10, 3, other);
    come_back();
    report(worker, 1, RUNNING, 0, 0, "");
    report(worker, 2, RUNNING, 0, 0, "");
    ck_assert_task(1, RUNNING, false, "");
    ck_assert_task(2, RUNNING, true, REASON);
    ck_assert(was_ordered(2));
    report(worker, 2, STOPPED, 0, 0, "");
    ck_assert_deployment(1, 3, 0, 0);
}

TEST(a_task_that_ended_meanwhile_is_not_a_failure, .rows = 2)
{
    come_back();
    if (_i == 1)
        report(worker, 1, STATE__TASK_STATE__TASK_STOPPING, 0, 0, "");
    report(worker, 1, STOPPED, 0, 0, "rebooted");
    ck_assert_task(1, STOPPED, true, REASON);
    ck_assert_deployment(0, 0, 1, 0);
    ck_assert(!has_returned());
}

TEST(a_standalone_task_that_ended_meanwhile_has_its_own_reason)
{
    come_back();
    report(worker, 3, STOPPED, 0, 0, "done");
    ck_assert_task(3, STOPPED, true, "done");
}

TEST(a_service_task_that_has_not_started_has_no_grace)
{
    come_back();
    place_tasks(service, primary, 10, 1, worker);
    lose_with_grace("unreachable");
    ck_assert_task(10, STOPPED, true, REASON);
}

TEST(stopping_a_task_ends_its_grace_time)
{
    stop_task(id_of(1), "enough");
    ck_assert_task(1, STOPPED, true, REASON);
    stop_task(id_of(3), "enough");
    lose_with_grace("again");
    ck_assert_task(3, STOPPED, true, "enough");
    ck_assert_task(2, RUNNING, true, REASON);
}

TEST(deregistering_the_worker_needs_no_force_and_ends_the_grace_time)
{
    Ecs__DeregisterContainerInstanceRequest request =
        ECS__DEREGISTER_CONTAINER_INSTANCE_REQUEST__INIT;
    Command__DeregisterContainerInstance body = COMMAND__DEREGISTER_CONTAINER_INSTANCE__INIT;

    request.container_instance = id_of(1);
    body.request = &request;
    APPLY(DEREGISTER_CONTAINER_INSTANCE, deregister_container_instance, &body);
    ck_assert_done();
    for (unsigned id = 1; id <= 3; id++)
        ck_assert_task(id, STOPPED, true, REASON);
}

TEST(a_steady_state_that_was_planned_before_the_return_does_not_forget_it)
{
    Command__NoteService note = COMMAND__NOTE_SERVICE__INIT;

    note.service_seq = service;
    note.steady = true;
    place_tasks(service, primary, 10, 2, other);
    come_back();
    report(worker, 1, RUNNING, 0, 0, "");
    APPLY(NOTE_SERVICE, note_service, &note);
    ck_assert(has_returned());
    stop_task(id_of(11), "surplus");
    APPLY(NOTE_SERVICE, note_service, &note);
    ck_assert(!has_returned());
}

SUITE(.set_up = set_up, .tear_down = world_close);
