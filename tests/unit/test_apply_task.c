/* Test the task lifecycle: running, reporting, stopping, loss and expiry. */
#include "tests/unit/task_world.h"

static void ck_assert_stopped(unsigned id, State__StopCode code, const char *reason)
{
    State__TaskStatus *status = status_of(id);

    ck_assert(status->desired_stopped);
    ck_assert_int_eq(status->stop_code, code);
    ck_assert_str_eq(status->stopped_reason, reason);
    state__task_status__free_unpacked(status, NULL);
}

static int count_seq(void *context, struct txn *txn, uint64_t seq)
{
    (void)txn;
    (void)seq;
    ++*(unsigned *)context;
    return 0;
}

TEST(a_task_runs_and_its_worker_cannot_move_it_left)
{
    State__TaskStatus *status;

    create_worker_and_service(0);
    place_tasks(service, primary, 1, 1, worker);
    w.now_ms += 500;
    report(worker, 1, STATE__TASK_STATE__TASK_RUNNING, w.now_ms - 100, 0, "");
    ck_assert_deployment(1, 0, 0, 0);
    status = status_of(1);
    ck_assert_uint_eq(status->version, 2);
    ck_assert_uint_eq(status->started_ms, w.now_ms - 100);
    ck_assert_uint_lt(status->changed_index, w.index); /* The worker needs no update. */
    state__task_status__free_unpacked(status, NULL);
    report(worker, 1, STATE__TASK_STATE__TASK_PENDING, 0, 0, "");
    ck_assert_uint_eq(w.changes.count, 0);
    ck_assert_deployment(1, 0, 0, 0);
}

TEST(reports_of_another_session_or_worker_change_nothing)
{
    uint64_t other;

    create_worker_and_service(0);
    other = register_worker(2, "", 1024, 1024, 1);
    place_tasks(service, primary, 1, 1, worker);
    report(other, 1, STATE__TASK_STATE__TASK_RUNNING, 0, 0, "");
    ck_assert_deployment(0, 1, 0, 0);
    report(99, 1, STATE__TASK_STATE__TASK_RUNNING, 0, 0, "");
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "unknown worker");
    register_worker(1, "", 1024, 1024, 2);
    report(worker, 1, STATE__TASK_STATE__TASK_RUNNING, 0, 0, "");
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "stale session");
}

TEST(a_failed_start_records_an_event_and_backs_off)
{
    static const uint64_t back_off_ms[] = {1000, 2000, 4000, 8000};
    State__Deployment *deployment;

    create_worker_and_service(0);
    for (unsigned i = 0; i < 4; i++) {
        place_tasks(service, primary, 1 + i, 1, worker);
        w.now_ms += 50;
        report(worker, 1 + i, STATE__TASK_STATE__TASK_STOPPED, 0, 0, "no such command: sreve");
        deployment = deployment_of(service, primary);
        ck_assert_uint_eq(deployment->consecutive_failures, i + 1);
        ck_assert_uint_eq(deployment->start_after_ms, w.now_ms + back_off_ms[i]);
        state__deployment__free_unpacked(deployment, NULL);
        if (i == 2) /* The third failure in a row adds this event; the fourth does not repeat it. */
            ck_assert_event(service,
                            "(service web) is unable to consistently start tasks successfully. For "
                            "more information, see the Troubleshooting section of the Amazon ECS "
                            "Developer Guide.");
    }
    ck_assert_deployment(0, 0, 0, 4);
    ck_assert_event(service, "(service web) (task 00000000000000000000000000000004) failed to "
                             "start: no such command: sreve.");
    ck_assert_stopped(4, STATE__STOP_CODE__STOP_ESSENTIAL_CONTAINER_EXITED,
                      "no such command: sreve");
}

TEST(back_off_has_an_end)
{
    State__Deployment *deployment;

    create_worker_and_service(0);
    for (unsigned i = 1; i <= 40; i++) {
        place_tasks(service, primary, i, 1, worker);
        report(worker, i, STATE__TASK_STATE__TASK_STOPPED, 0, 0, "");
    }
    deployment = deployment_of(service, primary);
    ck_assert_uint_eq(deployment->start_after_ms, w.now_ms + 15 * 60 * 1000);
    state__deployment__free_unpacked(deployment, NULL);
}

TEST(a_task_that_ran_a_while_resets_the_back_off)
{
    static const struct {
        const char *label;
        uint64_t ran_ms;
        uint32_t failures;
        uint64_t wait_ms;
    } cases[] = {
        {"just short: it does not count, and is not repeated at once", 9999, 1, 1000},
        {"long enough", 10000, 0, 0},
    };

    for (size_t i = 0; i < 2; i++) {
        State__Deployment *deployment;
        uint64_t started_ms;

        txn_abort(w.txn);
        ck_assert_int_eq(env_write(w.env, &w.txn), 0);
        create_worker_and_service(0);
        place_tasks(service, primary, 1, 2, worker);
        report(worker, 1, STATE__TASK_STATE__TASK_STOPPED, 0, 0, "");
        started_ms = w.now_ms;
        report(worker, 2, STATE__TASK_STATE__TASK_RUNNING, started_ms, 0, "");
        w.now_ms += cases[i].ran_ms;
        report(worker, 2, STATE__TASK_STATE__TASK_STOPPED, started_ms, w.now_ms, "exit 1");
        deployment = deployment_of(service, primary);
        ck_assert_msg(deployment->consecutive_failures == cases[i].failures, "%s", cases[i].label);
        ck_assert_uint_eq(deployment->start_after_ms,
                          cases[i].wait_ms ? w.now_ms + cases[i].wait_ms : 0);
        state__deployment__free_unpacked(deployment, NULL);
        ck_assert_event(service, "(service web) (task 00000000000000000000000000000002) stopped: "
                                 "exit 1.");
    }
}

TEST(a_task_the_user_stops_is_no_failure)
{
    create_worker_and_service(0);
    place_tasks(service, primary, 1, 1, worker);
    report(worker, 1, STATE__TASK_STATE__TASK_RUNNING, 0, 0, "");
    stop_task(id_of(1), NULL);
    ck_assert_done();
    ck_assert_str_eq(w.result->task_ids[0], id_of(1));
    ck_assert(changed(CHANGE_USAGE, worker));
    ck_assert_deployment(0, 0, 1, 0);
    ck_assert_stopped(1, STATE__STOP_CODE__STOP_USER_INITIATED, "Task stopped by user");
    stop_task(id_of(1), "again");
    ck_assert_uint_eq(w.changes.count, 0);
    report(worker, 1, STATE__TASK_STATE__TASK_STOPPED, 0, 0, "exit 143");
    ck_assert_deployment(0, 0, 0, 0);
    ck_assert_stopped(1, STATE__STOP_CODE__STOP_USER_INITIATED, "Task stopped by user");
    stop_task(id_of(1), "again");
    ck_assert_done();
    ck_assert_uint_eq(w.changes.count, 0);
}

TEST(a_task_that_stops_by_itself_is_meant_to_stop_from_then_on)
{
    create_worker_and_service(0);
    place_tasks(service, primary, 1, 1, worker);
    report(worker, 1, STATE__TASK_STATE__TASK_RUNNING, 0, 0, "");
    report(worker, 1, STATE__TASK_STATE__TASK_STOPPING, 0, 0, "");
    ck_assert_deployment(0, 0, 1, 0);
    report(worker, 1, STATE__TASK_STATE__TASK_STOPPED, 0, 0, "exit 1");
    ck_assert_deployment(0, 0, 0, 1);
    ck_assert_stopped(1, STATE__STOP_CODE__STOP_ESSENTIAL_CONTAINER_EXITED, "exit 1");
}

TEST(unknown_tasks_are_not_stopped)
{
    static const char *const names[] = {"00000000000000000000000000000009", "nonsense", "", NULL};

    create_worker_and_service(0);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        stop_task(names[i], NULL);
        ck_assert_refused(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                          "The referenced task was not found.");
    }
}

TEST(the_scheduler_stops_tasks_of_its_service_once)
{
    Command__StopTasks body = COMMAND__STOP_TASKS__INIT;
    uint64_t seqs[4];

    create_worker_and_service(0);
    place_tasks(service, primary, 1, 2, worker);
    seqs[0] = seqs[1] = task_seq(1);
    seqs[2] = task_seq(2);
    seqs[3] = 99;
    body.service_seq = service;
    body.task_seqs = seqs;
    body.n_task_seqs = 4;
    body.reason = "Scaling activity initiated by (deployment ecs-svc/1)";
    body.event_id = "event";
    APPLY(STOP_TASKS, stop_tasks, &body);
    ck_assert_done();
    ck_assert_deployment(0, 0, 2, 0);
    ck_assert_event(service, "(service web) has stopped 2 running tasks: (task "
                             "00000000000000000000000000000001) (task "
                             "00000000000000000000000000000002).");
    ck_assert_stopped(2, STATE__STOP_CODE__STOP_SERVICE_SCHEDULER_INITIATED,
                      "Scaling activity initiated by (deployment ecs-svc/1)");
    APPLY(STOP_TASKS, stop_tasks, &body);
    ck_assert_uint_eq(w.changes.count, 0);
}

TEST(a_lost_worker_frees_its_tasks_and_a_returning_one_does_not_revive_them)
{
    State__WorkerUsage *usage;
    State__TaskStatus *status;
    unsigned left = 0;

    create_worker_and_service(0);
    place_tasks(service, primary, 1, 3, worker);
    report(worker, 1, STATE__TASK_STATE__TASK_RUNNING, 0, 0, "");
    w.now_ms += 5000;
    lose_worker(worker);
    ck_assert_done();
    status = status_of(1);
    ck_assert_uint_eq(status->stopped_ms, w.now_ms);
    ck_assert_uint_eq(status->changed_index, w.index);
    state__task_status__free_unpacked(status, NULL);
    ck_assert_deployment(0, 0, 0, 0);
    ck_assert_stopped(1, STATE__STOP_CODE__STOP_NONE, "Worker lost: silent for 3 s");
    ck_assert_int_eq(table_tasks_of_worker(w.txn, worker, 0, count_seq, &left), 0);
    ck_assert_uint_eq(left, 0);
    usage = usage_of(worker);
    ck_assert(!usage->connected);
    ck_assert_uint_eq(usage->cpu, 0);
    ck_assert_uint_eq(usage->changed_index, w.index);
    state__worker_usage__free_unpacked(usage, NULL);
    ck_assert_uint_eq(register_worker(1, "", 2048, 2048, 1), worker);
    report(worker, 1, STATE__TASK_STATE__TASK_RUNNING, 0, 0, "");
    ck_assert_uint_eq(w.changes.count, 0);
    place_tasks(service, primary, 10, 8, worker);
    ck_assert_uint_eq(w.result->n_task_ids, 8); /* The worker's new capacity applies. */
}

TEST(a_worker_that_registered_again_is_not_lost)
{
    Command__LoseWorkers body = COMMAND__LOSE_WORKERS__INIT;
    uint64_t old_session = 1;

    create_worker_and_service(0);
    place_tasks(service, primary, 1, 1, worker);
    register_worker(1, "", 1024, 1024, 2);
    body.worker_seqs = &worker;
    body.n_worker_seqs = 1;
    body.sessions = &old_session;
    body.n_sessions = 1;
    APPLY(LOSE_WORKERS, lose_workers, &body);
    ck_assert_done();
    ck_assert_uint_eq(w.changes.count, 0);
    ck_assert_deployment(0, 1, 0, 0);
    body.n_worker_seqs = 0;
    APPLY(LOSE_WORKERS, lose_workers, &body);
    ck_assert_ptr_nonnull(w.result->problem);
}

TEST(reports_of_several_workers_are_accepted_except_stale_ones)
{
    uint64_t worker_seqs[] = {0, 0, 99};
    Command__TaskReport lines[3], *pointers[3];
    Command__ReportTasks bodies[3], *all[3];
    Command__ReportWorkers body = COMMAND__REPORT_WORKERS__INIT;

    create_worker_and_service(0);
    worker_seqs[0] = worker;
    worker_seqs[1] = register_worker(2, "", 1024, 1024, 5);
    place_tasks(service, primary, 1, 1, worker_seqs[0]);
    place_tasks(service, primary, 2, 1, worker_seqs[1]);
    for (size_t i = 0; i < 3; i++) {
        command__task_report__init(&lines[i]);
        lines[i].task_id = id_of((unsigned)i + 1);
        lines[i].state = STATE__TASK_STATE__TASK_RUNNING;
        pointers[i] = &lines[i];
        command__report_tasks__init(&bodies[i]);
        bodies[i].worker_seq = worker_seqs[i];
        /* Stale for the second worker, which has registered with another session. */
        bodies[i].session = 1;
        bodies[i].reports = &pointers[i];
        bodies[i].n_reports = 1;
        all[i] = &bodies[i];
    }
    body.workers = all;
    body.n_workers = 3;
    APPLY(REPORT_WORKERS, report_workers, &body);
    ck_assert_done();
    ck_assert_uint_eq(w.result->n_refused_worker_seqs, 2);
    ck_assert_uint_eq(w.result->refused_worker_seqs[0], worker_seqs[1]);
    ck_assert_uint_eq(w.result->refused_worker_seqs[1], 99);
    ck_assert_deployment(1, 1, 0, 0);
}

static const struct change *change_of_task(void)
{
    for (size_t i = 0; i < w.changes.count; i++)
        if (w.changes.items[i].kind == CHANGE_TASK)
            return &w.changes.items[i];
    ck_abort_msg("no task changed");
}

/* Consumers read the task's details from the change record. */
TEST(a_change_record_carries_the_task_s_new_state)
{
    const struct change *change;

    create_worker_and_service(0);
    place_tasks(service, primary, 1, 1, worker);
    stop_task(id_of(1), "enough");
    change = change_of_task();
    ck_assert_uint_eq(change->seq, task_seq(1));
    ck_assert_uint_eq(change->task.worker_seq, worker);
    ck_assert_uint_eq(change->task.service_seq, service);
    ck_assert_uint_eq(change->task.deployment_seq, primary);
    ck_assert_int_eq(change->task.state, STATE__TASK_STATE__TASK_PENDING);
    ck_assert_int_eq(change->task.phase, TASK_PHASE_STOPPING);
    ck_assert(change->task.is_order);
    report(worker, 1, STATE__TASK_STATE__TASK_RUNNING, 0, 0, "");
    ck_assert_int_eq(change_of_task()->task.state, STATE__TASK_STATE__TASK_RUNNING);
    ck_assert(!change_of_task()->task.is_order);
}

TEST(containers_are_kept_within_bounds)
{
    enum { COUNT = 12, LONG = 5000 };
    State__Container containers[COUNT], *pointers[COUNT];
    Command__TaskReport line = COMMAND__TASK_REPORT__INIT, *lines[] = {&line};
    Command__ReportTasks body = COMMAND__REPORT_TASKS__INIT;
    State__TaskStatus *status;
    char *text = mem_zeroed(1, LONG + 1);

    create_worker_and_service(0);
    place_tasks(service, primary, 1, 1, worker);
    for (size_t i = 0; i < LONG; i++) /* Two-byte characters, at odd offsets. */
        text[i] = i == 0 ? 'x' : i % 2 ? '\xc3' : '\xa9';
    text[LONG - 1] = '\0';
    for (size_t i = 0; i < COUNT; i++) {
        state__container__init(&containers[i]);
        containers[i].name = "main";
        containers[i].reason = text;
        containers[i].state = 99;
        pointers[i] = &containers[i];
    }
    line.task_id = id_of(1);
    line.state = STATE__TASK_STATE__TASK_RUNNING;
    line.containers = pointers;
    line.n_containers = COUNT;
    body.worker_seq = worker;
    body.session = 1;
    body.reports = lines;
    body.n_reports = 1;
    APPLY(REPORT_TASKS, report_tasks, &body);
    status = status_of(1);
    ck_assert_uint_eq(status->n_containers, 10);
    ck_assert_int_eq(status->containers[0]->state, STATE__TASK_STATE__TASK_RUNNING);
    /* Truncated at a character boundary. */
    ck_assert_uint_eq(strlen(status->containers[0]->reason), 1023);
    state__task_status__free_unpacked(status, NULL);
    free(text);
}

TEST(stopped_tasks_expire_oldest_first)
{
    uint64_t seq, left;

    create_worker_and_service(0);
    run_task("token", 1, 1, 3);
    seq = task_seq(2);
    for (unsigned i = 1; i <= 2; i++, w.now_ms += 1000)
        report(worker, 3 - i, STATE__TASK_STATE__TASK_STOPPED, 0, 0, "");
    expire(w.now_ms - 1500, 0, 10);
    ck_assert(changed(CHANGE_TASK_GONE, seq));
    ck_assert_int_eq(table_task_seq(w.txn, id_of(2), &left), TABLE_ABSENT);
    ck_assert_uint_gt(task_seq(1), 0);
    expire(UINT64_MAX, 0, 0);
    ck_assert_uint_eq(w.changes.count, 0);
    expire(UINT64_MAX, UINT64_MAX, 10);
    ck_assert_uint_eq(w.changes.count, 1); /* Task 3 has not stopped. */
    run_task("token", 2, 21, 1);
    ck_assert_done(); /* The client token has expired too. */
}

TEST(tasks_are_walked_by_desire)
{
    unsigned run = 0, stop = 0, all = 0, rest = 0;
    uint64_t cluster;

    create_worker_and_service(0);
    place_tasks(service, primary, 1, 3, worker);
    stop_task(id_of(2), NULL);
    cluster = 1;
    ck_assert_int_eq(table_tasks_of_cluster(w.txn, cluster, false, 0, count_seq, &run), 0);
    ck_assert_int_eq(table_tasks_of_cluster(w.txn, cluster, true, 0, count_seq, &stop), 0);
    ck_assert_int_eq(table_tasks_of_service(w.txn, service, 0, count_seq, &all), 0);
    ck_assert_int_eq(table_all_tasks(w.txn, task_seq(1), count_seq, &rest), 0);
    ck_assert_uint_eq(run, 2);
    ck_assert_uint_eq(stop, 1);
    ck_assert_uint_eq(all, 3);
    ck_assert_uint_eq(rest, 2);
    ck_assert_int_eq(table_all_tasks(w.txn, UINT64_MAX, count_seq, &rest), 0);
    ck_assert_uint_eq(rest, 2);
}

SUITE(.set_up = world_open, .tear_down = world_close);
