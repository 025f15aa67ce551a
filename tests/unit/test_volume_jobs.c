/* Test the steps of moves and restores in apply: whatever fails, exactly one copy is usable. */
#include "tests/unit/volume_job_world.h"

static void start_move(void)
{
    call("MoveVolume", "{'name':'data','worker':'w2'}");
}

static void start_restore(void)
{
    call("RestoreVolume", "{'name':'data','worker':'w2','replace':true," PLAN "}");
}

static void start_restore_in_place(void)
{
    call("RestoreVolume", "{'name':'data','replace':true," PLAN "}");
}

/* ---- without failures */

TEST(a_move_locks_the_volume_only_from_stop_to_its_end)
{
    static const Volume__Step steps[] = {LISTEN, COPY, STOP, FINISH, INSTALL};

    start_move();
    for (int i = 0; i < ROWS(steps); i++) {
        ck_assert_int_eq(data()->job->step, steps[i]);
        ck_assert_int_eq(volume_is_locked(data()), steps[i] >= STOP);
        ck_assert_copies("w1:present w2:incoming");
        ck_assert_int_eq(order_of(W1)->step, steps[i]);
        ck_assert_int_eq(order_of(W2)->step, steps[i]);
        ck_assert_ptr_null(order_of(W3));
        ck_assert_uint_eq(control_after(1000), 0);
        complete_step();
    }
    ck_assert_copies("w1:removing w2:present");
    ck_assert(!volume_is_locked(data()));
    ck_assert_str_eq(data()->last_job->problem, "");
    ck_assert_ptr_null(order_of(W1));
    ck_assert_ptr_null(order_of(W2));
}

TEST(the_workers_of_a_move_know_each_other)
{
    start_move();
    run_until(COPY);
    ck_assert(order_of(W1)->is_source);
    ck_assert_str_eq(order_of(W1)->peer_address, "10.0.0.2");
    ck_assert_str_eq(order_of(W1)->peer_key, "key2");
    ck_assert_uint_eq(order_of(W1)->port, 7000);
    ck_assert(!order_of(W2)->is_source && !order_of(W2)->in_place);
    ck_assert_str_eq(order_of(W2)->peer_key, "key1");
}

TEST(stop_lasts_until_the_last_user_has_stopped)
{
    add_tagged_service("reader", SHARED("data"), MOUNT("data"), SHARING, 2, W1);
    start_move();
    run_until(STOP);
    end_task(W1, 1);
    stop_task(id_of(2), "locked");
    ck_assert_int_eq(data()->job->step, STOP);
    report(W1, 2, STATE__TASK_STATE__TASK_STOPPED, w.now_ms, w.now_ms, "");
    ck_assert_int_eq(data()->job->step, FINISH);
}

TEST(a_volume_without_users_skips_stop)
{
    end_task(W1, 1);
    start_move();
    run_until(COPY);
    complete_step();
    ck_assert_int_eq(data()->job->step, FINISH);
}

TEST(a_restore_keeps_the_old_copy_and_gets_the_secret_only_to_copy)
{
    start_restore();
    ck_assert_str_eq(order_of(W2)->secret_value, "hunter2");
    ck_assert_str_eq(order_of(W2)->cluster, "default");
    ck_assert_ptr_null(order_of(W1));
    ck_assert(!volume_is_locked(data()));
    run_until(INSTALL);
    ck_assert_str_eq(order_of(W2)->secret_value, "");
    run_to_end();
    ck_assert_copies("w1:superseded w2:present");
    ck_assert_str_eq(data()->last_job->snapshot, "abcd1234");
    has_directories(W1, "data");
    ck_assert_copies("w1:superseded w2:present");
}

TEST(a_volume_that_the_cluster_does_not_know_is_restored)
{
    call("RemoveVolume", "{'name':'data'}");
    ck_assert_refused_with("uses volume");
    call("RestoreVolume", "{'name':'other','worker':'w2'," PLAN "}");
    ck_assert_done();
    ck_assert(volume_is_locked(volume_named("other")));
    ck_assert_str_eq(order_of(W2)->volume, "other");
    call("CancelVolumeJob", "{'name':'other'}");
    ck_assert_str_eq(volume_named("other")->last_job->problem, "it was cancelled");
    ck_assert_ptr_null(volume_named("other")->backup_plan);
}

TEST(a_missing_copy_is_restored_in_place)
{
    end_task(W1, 1);
    has_directories(W1, "");
    call("RestoreVolume", "{'name':'data'," PLAN "}");
    ck_assert_copies("w1:missing");
    ck_assert(order_of(W1)->in_place);
    run_to_end();
    ck_assert_copies("w1:present");
    ck_assert_str_eq(data()->backup_plan->repository, "/backups");
}

TEST(the_volume_of_a_lost_worker_is_restored_on_another)
{
    lose_worker(W1);
    call("RestoreVolume", "{'name':'data','gone':true," PLAN "}");
    ck_assert_done();
    ck_assert(volume_is_locked(data()));
    stop_task(id_of(1), "locked");
    lose_worker(W1);
    run_to_end();
    ck_assert_copies("w1:superseded w3:present");
}

TEST(a_restore_fails_if_the_lost_worker_returns)
{
    lose_worker(W1);
    call("RestoreVolume", "{'name':'data','gone':true," PLAN "}");
    rejoin(W1);
    complete_step();
    ck_assert_contains(data()->last_job->problem, "\"w1\" is connected and has a copy");
    ck_assert_copies("w1:present");
}

/* ---- every failure in every step */

enum failure { CANCEL, TARGET_FAILS, TARGET_LOST, TARGET_REMOVED, TIMEOUT, FAILURES };

static const struct {
    void (*start)(void);
    Volume__Step step;
} moments[] = {
    {start_move, LISTEN},  {start_move, COPY},    {start_move, STOP},    {start_move, FINISH},
    {start_move, INSTALL}, {start_restore, COPY}, {start_restore, STOP}, {start_restore, INSTALL},
};

/* Returns a part of the job's problem. */
static const char *inject(enum failure failure, uint64_t job_id, Volume__Step step)
{
    switch (failure) {
    case CANCEL:
        call("CancelVolumeJob", "{'name':'data'}");
        return "cancelled";
    case TARGET_FAILS:
        send_result(W2, job_id, step, "disk full");
        return "on worker \"w2\": disk full";
    case TARGET_LOST:
        lose_worker(W2);
        control_after(1000);
        rejoin(W2);
        return "\"w2\" is not connected";
    case TARGET_REMOVED:
        lose_worker(W2);
        call("RemoveWorker", "{'name':'w2'}");
        control_after(1000);
        return "\"w2\" was removed";
    default:
        ck_assert_uint_eq(control_after(JOB_STEP_TIMEOUT_MS - 1), 0);
        control_after(MINUTE_MS);
        return "within 10 minutes";
    }
}

TEST(a_failed_job_leaves_the_old_copy, .rows = ROWS(moments) * FAILURES)
{
    Volume__Step step = moments[_i / FAILURES].step;
    enum failure failure = (enum failure)(_i % FAILURES);
    const char *problem, *left = "w1:present";
    uint64_t job_id;

    moments[_i / FAILURES].start();
    run_until(step);
    job_id = data()->job->id;
    problem = inject(failure, job_id, step);
    if (failure == TIMEOUT && step == COPY) {
        ck_assert_ptr_nonnull(data()->job);
        return;
    }
    ck_assert_ptr_null(data()->job);
    ck_assert_contains(data()->last_job->problem, problem);
    ck_assert_int_eq(data()->last_job->step, step);
    ck_assert_ptr_null(order_of(W2));
    if (step == INSTALL && failure != TARGET_REMOVED)
        left = failure == TARGET_FAILS ? "w1:present w2:superseded" : "w1:present w2:removing";
    ck_assert_copies(left);

    /* The target has completed the step after all. */
    send_result(W2, job_id, step, "");
    has_directories(W2, step == INSTALL ? "data" : "");
    ck_assert_copies(left);
    has_directories(W2, "");
    ck_assert_copies("w1:present");
}

TEST(a_move_fails_with_its_source_until_the_target_has_everything, .rows = 2 * (INSTALL + 1))
{
    Volume__Step step = (Volume__Step)(_i / 2);

    start_move();
    run_until(step);
    if (_i % 2)
        lose_worker(W1);
    else
        send_result(W1, data()->job->id, step, "cannot read");
    control_after(1000);
    if (step == INSTALL) {
        run_to_end();
        ck_assert_copies("w1:removing w2:present");
        return;
    }
    ck_assert_contains(data()->last_job->problem, "\"w1\"");
    ck_assert_copies("w1:present");
}

TEST(a_task_that_is_only_presumed_stopped_does_not_end_stop)
{
    start_move();
    run_until(STOP);
    stop_task(id_of(1), "locked");
    lose_worker(W1);
    ck_assert_contains(data()->last_job->problem, "\"w1\" is not connected");
    ck_assert_int_eq(data()->last_job->step, STOP);
}

TEST(an_installed_copy_is_kept_if_the_source_is_lost_too)
{
    start_move();
    run_until(INSTALL);
    lose_worker(W1);
    lose_worker(W2);
    control_after(1000);
    ck_assert_copies("w1:present w2:superseded");
}

TEST(a_move_fails_if_a_second_copy_appears)
{
    start_move();
    run_until(COPY);
    has_directories(W3, "data");
    complete_step();
    ck_assert_contains(data()->last_job->problem, "both have a copy");
    ck_assert_copies("w1:present w3:present");
}

TEST(a_move_fails_if_its_target_starts_to_drain)
{
    start_move();
    run_until(COPY);
    call("DrainWorker", "{'name':'w2'}");
    complete_step();
    ck_assert_contains(data()->last_job->problem, "draining");
}

TEST(an_install_in_place_ends_only_by_its_worker, .rows = 3)
{
    Volume__Advance advance = VOLUME__ADVANCE__INIT;

    start_restore_in_place();
    run_until(INSTALL);
    call("CancelVolumeJob", "{'name':'data'}");
    ck_assert_refused_with("may already have replaced the data");
    lose_worker(W1);
    ck_assert_uint_eq(control_after(100 * (uint64_t)JOB_STEP_TIMEOUT_MS), 0);
    advance.volume_seq = data()->seq;
    advance.job_id = data()->job->id;
    advance.step = INSTALL;
    advance.problem = "from an older scan";
    apply_advance(&advance);
    ck_assert(volume_is_locked(data()));
    if (_i == 0) {
        call("RemoveWorker", "{'name':'w1'}");
        control_after(1000);
    } else {
        rejoin(W1);
        send_result(W1, data()->job->id, INSTALL, _i == 1 ? "cannot rename" : "");
    }
    ck_assert_ptr_null(data()->job);
    ck_assert_int_eq(*data()->last_job->problem != '\0', _i < 2);
    ck_assert_copies("w1:present");
}

/* ---- results that must not count */

TEST(only_the_actor_completes_the_current_step, .rows = INSTALL + 1)
{
    uint64_t job_id, actor, before;

    start_move();
    run_until((Volume__Step)_i);
    job_id = data()->job->id;
    actor = job_actor(data()->job);
    before = world_hash();
    for (unsigned worker = W1; worker <= W3; worker++)
        for (int step = LISTEN; step <= INSTALL + 1; step++) {
            if (worker != actor || step != _i)
                send_result(worker, job_id, (Volume__Step)step, "");
            send_result(worker, job_id - 1, (Volume__Step)step, "");
            send_result(worker, job_id - 1, (Volume__Step)step, "an older job");
            send_result(W3, job_id, (Volume__Step)step, "a stranger");
            ck_assert_done();
        }
    ck_assert_uint_eq(world_hash(), before);
}

TEST(a_stale_advance_is_refused)
{
    Volume__Advance advance = VOLUME__ADVANCE__INIT;

    start_move();
    advance.volume_seq = data()->seq;
    advance.job_id = data()->job->id;
    advance.step = LISTEN;
    advance.problem = "too slow";
    run_until(COPY);
    apply_advance(&advance);
    ck_assert_refused_with("moved on");
}

SUITE(.set_up = job_world_open, .tear_down = world_close);
