/* Tests parked calls, with a real gRPC client and server on one loop. */
#include "proto/worker.pb-c.h"
#include "server/manager/dispatch/watch_server.h"
#include "tests/unit/grpc_world.h"

enum { CALLS = 4, FIRST_POLL_MS = 30, POLL_MS = 100 };

static struct watch_server *watch;
static struct parked_call parked[CALLS];
static struct outcome outcomes[CALLS];
static unsigned polls, releases;

static uint64_t on_poll(void *context)
{
    (void)context;
    polls++;
    return watch->count > 0 ? watch_server_rest(watch, uv_now(&loop), POLL_MS) : WATCH_SLEEP;
}

static void on_release(struct parked_call *ended)
{
    ck_assert_ptr_null(ended->call);
    releases++;
}

static void open_watch(void)
{
    const struct watch_server_config config = {
        .first_poll_ms = FIRST_POLL_MS, .poll = on_poll, .release = on_release};

    set_up();
    watch = watch_server_open(&loop, &config);
}

static void close_watch(void)
{
    if (watch)
        watch_server_close(watch);
    tear_down();
    for (size_t i = 0; i < CALLS; i++)
        buffer_fini(&outcomes[i].reply);
}

static void park(size_t i, uint64_t timeout_ms, uint64_t deadline_ms)
{
    call("/test.Echo/Hold", text(""), timeout_ms, &outcomes[i]);
    loop_until(echo.held_count == 1);
    watch_server_park(watch, &parked[i], echo.held[--echo.held_count], deadline_ms);
}

static void run_for(uint64_t ms)
{
    uint64_t until_ms = uv_now(&loop) + ms;

    loop_until(uv_now(&loop) >= until_ms);
}

TEST(a_parked_call_gets_its_response)
{
    Worker__SayResponse response = WORKER__SAY_RESPONSE__INIT;

    response.over = true;
    park(0, 0, NEVER_MS);
    parked_call_reply(&parked[0], &response.base);
    ck_assert_uint_eq(releases, 1);
    ck_assert_uint_eq(watch->count, 0);
    loop_until(outcomes[0].done);
    ck_assert_int_eq(outcomes[0].status, GRPC_OK);
    ck_assert_uint_eq(outcomes[0].reply.len, worker__say_response__get_packed_size(&response));
}

TEST(calls_expire_by_deadline_and_then_by_arrival)
{
    static const uint64_t deadlines[CALLS] = {30, 10, 20, 10};
    static const size_t order[CALLS] = {1, 3, 2, 0};

    for (size_t i = 0; i < CALLS; i++)
        park(i, 0, deadlines[i]);
    for (size_t i = 0; i < CALLS; i++) {
        ck_assert_ptr_null(watch_server_expired(watch, deadlines[order[i]] - 1));
        ck_assert_ptr_eq(watch_server_expired(watch, deadlines[order[i]]), &parked[order[i]]);
        parked_call_reply_packed(&parked[order[i]], text(""));
    }
    ck_assert_ptr_null(watch_server_expired(watch, UINT64_MAX));
}

TEST(a_call_wakes_the_server_until_its_owner_lets_it_sleep)
{
    uint64_t parked_ms;

    run_for(2 * POLL_MS);
    ck_assert_uint_eq(polls, 0);
    park(0, 0, NEVER_MS);
    parked_ms = uv_now(&loop);
    loop_until(polls == 2);
    ck_assert_uint_ge(uv_now(&loop), parked_ms + FIRST_POLL_MS + POLL_MS);
    parked_call_fail(&parked[0], GRPC_ABORTED, "");
    run_for(4 * POLL_MS);
    ck_assert_uint_eq(polls, 3);
    watch_server_wake(watch);
    loop_until(polls == 4);
}

TEST(a_call_that_is_cancelled_while_parked_is_released)
{
    park(0, SHORT_MS, NEVER_MS);
    park(1, 0, NEVER_MS);
    loop_until(releases == 1);
    ck_assert_ptr_null(parked[0].call);
    ck_assert_ptr_nonnull(parked[1].call);
    hang_up();
    loop_until(releases == 2);
    ck_assert_uint_eq(watch->count, 0);
}

TEST(closing_fails_the_parked_calls)
{
    unsigned polls_before;

    for (size_t i = 0; i < CALLS; i++)
        park(i, 0, NEVER_MS);
    watch_server_close(steal(watch));
    polls_before = polls;
    ck_assert_uint_eq(releases, CALLS);
    for (size_t i = 0; i < CALLS; i++) {
        loop_until(outcomes[i].done);
        ck_assert_int_eq(outcomes[i].status, GRPC_UNAVAILABLE);
        ck_assert_str_eq(outcomes[i].text, "this manager is stopping");
    }
    run_for(2 * POLL_MS);
    ck_assert_uint_eq(polls, polls_before);
}

static uint64_t ms_until_poll(void)
{
    uint64_t from_ms = uv_now(&loop);
    unsigned before = polls;

    loop_until(polls > before);
    return uv_now(&loop) - from_ms;
}

TEST(a_rest_ends_with_a_change_a_new_call_or_a_deadline)
{
    watch_server_notify(watch);
    park(0, 0, UINT64_MAX);
    ms_until_poll();
    ck_assert_uint_gt(ms_until_poll(), WATCH_SWEEP_MS - POLL_MS);
    watch_server_notify(watch);
    ck_assert_double_eq_tol((double)ms_until_poll(), POLL_MS, 20);
    park(1, 0, uv_now(&loop) + 4 * POLL_MS);
    ck_assert_uint_lt(ms_until_poll(), 2 * POLL_MS);
    ck_assert_double_eq_tol((double)ms_until_poll(), 3 * POLL_MS, 20);
}

SUITE(.set_up = open_watch, .tear_down = close_watch);
