/* Test the runner of volume jobs' steps. A shell script stands in for the step's process. */
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/worker/volumes/jobs/job_dir.h"
#include "server/worker/volumes/jobs/step_runner.h"
#include "storage/files/directory.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

#define STEP(name) VOLUME__STEP__STEP_##name

/* Standard input is the socket, and standard output the lock. 050 is the tag of `port`. */
#define RECEIVE      "dd bs=1M count=1 of=/dev/null status=none; "
#define SEND_PORT    "printf '\\050\\007' >&0; "
#define AWAIT_HANGUP "cat >/dev/null; "

enum { JOB = 5, PORT = 7, ROUND_MS = 5 };

static const char *argv[] = {"sh", "-c", NULL, NULL};
static struct step_runner *runner;
static bool is_used;
static unsigned start_count, discard_count;

/* The runner calls this once for each process. */
static Supervise__Credentials *count_start(void *context)
{
    (void)context;
    start_count++;
    return NULL;
}

static bool is_in_use(void *context, const char *volume)
{
    (void)context, (void)volume;
    return is_used;
}

static void discard(void *context, const char *path)
{
    (void)context;
    discard_count += rmdir(path) == 0;
}

static void set_up(void)
{
    scratch_make();
    argv[2] = RECEIVE SEND_PORT;
    runner = step_runner_new(&(struct step_runner_config){.dir = scratch,
                                                          .address = "127.0.0.1",
                                                          .path = "/bin/sh",
                                                          .argv = argv,
                                                          .credentials = count_start,
                                                          .is_in_use = is_in_use,
                                                          .discard = discard,
                                                          .round_ms = ROUND_MS});
}

static void tear_down(void)
{
    step_runner_free(runner);
    scratch_remove();
}

static void order_move(bool is_source, Volume__Step step)
{
    Volume__Order order = VOLUME__ORDER__INIT;

    order.job_id = JOB;
    order.volume = "data";
    order.is_source = is_source;
    order.step = step;
    step_runner_set_orders(runner, (Volume__Order *[]){&order}, 1);
}

static void run_until_idle(void)
{
    do {
        step_runner_poll(runner, true);
        poll(NULL, 0, 1);
    } while (step_runner_is_busy(runner));
}

/* Return the result that would be sent, or NULL. It is valid until the next call. */
static const Volume__StepResult *reported(void)
{
    static Volume__SyncRequest *request;

    message_free((ProtobufCMessage *)request);
    request = (void *)message_new(&volume__sync_request__descriptor);
    step_runner_report(runner, request);
    return request->n_results ? request->results[0] : NULL;
}

TEST(a_step_runs_once_and_its_result_is_repeated_until_it_is_stored)
{
    order_move(true, STEP(COPY));
    run_until_idle();
    order_move(true, STEP(COPY));
    run_until_idle();
    ck_assert_uint_eq(start_count, 1);
    ck_assert_uint_eq(reported()->job_id, JOB);
    ck_assert_int_eq(reported()->step, STEP(COPY));
    ck_assert_str_eq(reported()->volume, "data");
    ck_assert_str_eq(reported()->problem, "");
    step_runner_acknowledge(runner);
    ck_assert_ptr_null(reported());
}

TEST(a_result_is_not_acknowledged_before_it_was_sent)
{
    order_move(true, STEP(COPY));
    run_until_idle();
    step_runner_acknowledge(runner);
    ck_assert_ptr_nonnull(reported());
}

TEST(a_process_that_ends_without_a_result_fails_its_step)
{
    argv[2] = "exit 0";
    order_move(true, STEP(COPY));
    run_until_idle();
    ck_assert_ptr_nonnull(strstr(reported()->problem, "was killed, or crashed"));
}

TEST(nothing_starts_while_the_orders_may_be_out_of_date)
{
    order_move(true, STEP(COPY));
    step_runner_poll(runner, false);
    ck_assert_uint_eq(start_count, 0);
}

TEST(the_last_steps_wait_for_the_tasks_on_the_worker, .rows = 2)
{
    is_used = true;
    order_move(_i, _i ? STEP(FINISH) : STEP(INSTALL));
    step_runner_poll(runner, true);
    ck_assert_uint_eq(start_count, 0);
    is_used = false;
    run_until_idle();
    ck_assert_uint_eq(start_count, 1);
}

TEST(a_target_listens_in_one_process_until_it_installs)
{
    argv[2] = RECEIVE SEND_PORT AWAIT_HANGUP;
    order_move(false, STEP(LISTEN));
    while (!step_runner_poll(runner, true))
        poll(NULL, 0, 1);
    ck_assert_uint_eq(reported()->port, PORT);
    for (Volume__Step step = STEP(COPY); step < STEP(INSTALL); step++) {
        order_move(false, step);
        step_runner_poll(runner, true);
        ck_assert_ptr_null(reported());
    }
    ck_assert_uint_eq(start_count, 1);
    argv[2] = RECEIVE SEND_PORT;
    order_move(false, STEP(INSTALL));
    run_until_idle();
    ck_assert_int_eq(reported()->step, STEP(INSTALL));
}

TEST(a_withdrawn_order_ends_its_process_and_then_its_directory)
{
    argv[2] = AWAIT_HANGUP;
    order_move(true, STEP(COPY));
    step_runner_poll(runner, true);
    step_runner_set_orders(runner, NULL, 0);
    run_until_idle();
    ck_assert_ptr_null(reported());
    ck_assert_uint_eq(discard_count, 1);
}

TEST(a_process_of_an_earlier_agent_is_waited_for)
{
    scope(text_free) char *path = job_dir_path(scratch, JOB);
    int lock_fd;

    ck_assert_int_eq(directory_make(path), 0);
    step_runner_poll(runner, true); /* There are no orders yet. */
    ck_assert_int_eq(job_dir_lock(path, &lock_fd), 0);
    order_move(true, STEP(COPY));
    step_runner_poll(runner, true);
    step_runner_set_orders(runner, NULL, 0);
    step_runner_poll(runner, true);
    ck_assert(!step_runner_is_settled(runner));
    ck_assert_uint_eq(start_count + discard_count, 0);
    close(lock_fd);
    run_until_idle();
    ck_assert(step_runner_is_settled(runner));
    ck_assert_uint_eq(discard_count, 1);
}

/* Run an archive's next round while the managers are away. It has ended once another starts. */
static void run_round(void)
{
    for (unsigned last = start_count + 2; start_count < last; poll(NULL, 0, 1))
        step_runner_poll(runner, false);
}

TEST(an_archive_is_repeated_without_managers_and_reports_only_changes)
{
    Volume__Order order = VOLUME__ORDER__INIT;

    order.job_id = JOB;
    order.volume = "data";
    order.kind = VOLUME__JOB_KIND__JOB_ARCHIVE;
    order.step = STEP(COPY);
    order.is_source = true;
    step_runner_set_orders(runner, (Volume__Order *[]){&order}, 1);
    run_round();
    ck_assert_uint_eq(reported()->port, PORT);
    step_runner_acknowledge(runner);
    run_round();
    ck_assert_ptr_null(reported());
    argv[2] = "exit 0";
    run_round();
    ck_assert_ptr_nonnull(strstr(reported()->problem, "was killed, or crashed"));
    step_runner_set_orders(runner, NULL, 0);
    run_until_idle();
    ck_assert_uint_eq(step_runner_next_round_ms(runner), UINT64_MAX);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
