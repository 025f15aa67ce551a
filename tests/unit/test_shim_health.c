#include "server/base/bytes.h"
#include "tests/unit/cases.h"
#include "tests/unit/shim_bench.h"

static void await_health(State__HealthState health, const char *container)
{
    uint64_t deadline_ms = clock_steady_ms() + HANG_MS;
    bool reached = false;

    while (!reached) {
        struct pollfd waiting = {.fd = bench.agent, .events = POLLIN};
        Supervise__State *state = bench_await(STATE__TASK_STATE__TASK_RUNNING);
        char poke[64];

        reached = state->report->health == health;
        for (size_t i = 0; reached && i < state->report->n_containers; i++)
            if (!strcmp(state->report->containers[i]->name, container))
                ck_assert_int_eq(state->report->containers[i]->health, health);
        supervise__state__free_unpacked(state, NULL);
        ck_assert_msg(clock_steady_ms() < deadline_ms, "health %d did not come", health);
        if (!reached && poll(&waiting, 1, HANG_MS) == 1)
            ck_assert_int_gt(recv(bench.agent, poke, sizeof poke, 0), 0);
    }
}

TEST(a_check_runs_where_the_container_does)
{
    Supervise__Container *container = bench_checked("main", "pwd; test -n \"$BENCH\"", true);
    char *output;

    bench_run(&container, 1);
    await_health(STATE__HEALTH_STATE__HEALTH_HEALTHY, "main");
    output = bench_file("main.health.log");
    ck_assert_ptr_nonnull(strstr(output, "/work\n"));
    free(output);
}

TEST(health_is_lost_and_found_again)
{
    Supervise__Container *containers[] = {
        bench_checked("web", "test ! -e sick", true),
        /* Not essential, so it does not affect the task's health. */
        bench_checked("side", "exit 1", false),
    };
    scope(buffer_fini) struct buffer path = {0};
    FILE *sick;

    buffer_append_format(&path, "%s/work/sick", bench.task);
    bench_run(containers, 2);
    await_health(STATE__HEALTH_STATE__HEALTH_HEALTHY, "web");
    sick = fopen(buffer_text(&path), "we");
    ck_assert_ptr_nonnull(sick);
    fclose(sick);
    await_health(STATE__HEALTH_STATE__HEALTH_UNHEALTHY, "web");
    ck_assert_int_eq(remove(buffer_text(&path)), 0);
    await_health(STATE__HEALTH_STATE__HEALTH_HEALTHY, "web");
}

TEST(a_check_that_hangs_is_killed_with_all_that_it_started)
{
    Supervise__Container *container = /* The child is a session leader and an orphan. */
        bench_checked("main", "(setsid sleep 600 & echo $! >child); sleep 600", true);
    pid_t child;

    container->health_check->timeout_ms = 300;
    bench_run(&container, 1);
    child = bench_pid("work/child");
    await_health(STATE__HEALTH_STATE__HEALTH_UNHEALTHY, "main");
    bench_await_gone(child);
}

TEST(nothing_is_left_of_a_check_that_succeeds)
{
    Supervise__Container *container =
        bench_checked("main", "[ -e child ] || { setsid sleep 600 & echo $! >child; }", true);

    bench_run(&container, 1);
    bench_await_gone(bench_pid("work/child"));
    await_health(STATE__HEALTH_STATE__HEALTH_HEALTHY, "main");
}

TEST(a_check_that_cannot_run_logs_why)
{
    Supervise__Container *container = bench_checked("main", "", true);
    char *output;

    free(container->health_check->argv[0]);
    container->health_check->argv[0] = mem_string("curl-that-is-not-there");
    bench_run(&container, 1);
    await_health(STATE__HEALTH_STATE__HEALTH_UNHEALTHY, "main");
    output = bench_file("main.health.log");
    ck_assert_ptr_eq(strstr(output, "exec curl-that-is-not-there: No such file or directory\n"),
                     output);
    free(output);
}

SUITE(.set_up = bench_open, .tear_down = bench_close);
