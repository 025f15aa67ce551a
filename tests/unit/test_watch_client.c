/* Tests the calls and the backoff of a long poll. The link is mocked, and so is the clock. */
#include "server/worker/session/watch_client.h"
#include "tests/unit/loop.h"

enum { CALLS_MAX = 16, FIRST_RETRY_MS = 100, MAX_RETRY_MS = 500 };

static struct {
    grpc_called_fn *done;
    void *context;
} calls[CALLS_MAX];
static size_t call_count;
static bool has_connection = true;
static struct watch_client *client;
static unsigned results, wakes;
static bool was_replaced;

__typeof__(manager_link_grpc_call) __wrap_manager_link_grpc_call;

bool __wrap_manager_link_grpc_call(struct manager_link *link, const char *path,
                                   const ProtobufCMessage *request, uint64_t timeout_ms,
                                   grpc_called_fn *done, void *context)
{
    (void)link, (void)path, (void)request, (void)timeout_ms;
    if (!has_connection)
        return false;
    ck_assert_uint_lt(call_count, CALLS_MAX);
    calls[call_count].done = done;
    calls[call_count++].context = context;
    return true;
}

static bool on_result(void *context, struct watch_result *result)
{
    (void)context;
    results++;
    was_replaced = result->is_replaced;
    return result->response != NULL;
}

static void on_wake(void *context)
{
    (void)context;
    wakes++;
}

static void open_client(enum watch_resume resume)
{
    const struct watch_client_config config = {.response = &worker__say_response__descriptor,
                                               .first_retry_ms = FIRST_RETRY_MS,
                                               .max_retry_ms = MAX_RETRY_MS,
                                               .resume = resume,
                                               .on_result = on_result,
                                               .on_wake = on_wake};

    client = watch_client_open(&loop, &config);
    ck_assert_int_eq(watch_client_state(client), WATCH_OFFLINE);
    watch_client_set_registered(client, true);
    ck_assert_int_eq(watch_client_state(client), WATCH_DUE);
}

static void tear_down(void)
{
    if (client)
        watch_client_close(client);
    loop_tear_down();
}

/* Returns the index of the call. */
static size_t begin(void)
{
    watch_client_call(client, NULL, 0);
    return call_count - 1;
}

static void end(size_t call, enum grpc_status status)
{
    calls[call].done(calls[call].context, status, "", (struct bytes){"", 0});
}

static void run_for(uint64_t ms)
{
    idle_clock_advance(ms);
    uv_run(&loop, UV_RUN_NOWAIT);
}

static void expect_pause(uint64_t ms)
{
    unsigned before = wakes;

    run_for(ms - 1);
    ck_assert_int_eq(watch_client_state(client), WATCH_PAUSED);
    run_for(1);
    ck_assert_int_eq(watch_client_state(client), WATCH_DUE);
    ck_assert_uint_eq(wakes, before + 1);
}

static void register_again(void)
{
    watch_client_set_registered(client, false);
    watch_client_set_registered(client, true);
}

TEST(the_backoff_doubles_up_to_its_limit_until_a_call_succeeds)
{
    static const uint64_t pauses[] = {100, 200, 400, 500, 500};

    open_client(WATCH_RESET_BACKOFF);
    for (int i = 0; i < ROWS(pauses); i++) {
        end(begin(), i % 2 ? GRPC_UNIMPLEMENTED : GRPC_UNAVAILABLE);
        watch_client_set_registered(client, true);
        expect_pause(pauses[i]);
    }
    end(begin(), GRPC_OK);
    ck_assert_int_eq(watch_client_state(client), WATCH_DUE);
    end(begin(), GRPC_UNAVAILABLE);
    expect_pause(FIRST_RETRY_MS);
}

TEST(a_missing_connection_and_an_invalid_response_are_failures)
{
    size_t call;

    open_client(WATCH_RESET_BACKOFF);
    call = begin();
    calls[call].done(calls[call].context, GRPC_OK, "", (struct bytes){"\xff", 1});
    expect_pause(FIRST_RETRY_MS);
    has_connection = false;
    begin();
    expect_pause(2 * FIRST_RETRY_MS);
}

static const struct {
    enum watch_resume resume;
    enum watch_state if_paused, if_pending;
    uint64_t next_pause_ms;
} resumes[] = {
    {WATCH_RESET_BACKOFF, WATCH_DUE, WATCH_PENDING, FIRST_RETRY_MS},
    {WATCH_REPLACE_CALL, WATCH_DUE, WATCH_DUE, FIRST_RETRY_MS},
    {WATCH_KEEP_BACKOFF, WATCH_PAUSED, WATCH_PENDING, 2 * FIRST_RETRY_MS},
};

TEST(a_new_registration_resumes_as_configured, .rows = ROWS(resumes))
{
    size_t call;

    open_client(resumes[_i].resume);
    end(begin(), GRPC_UNAVAILABLE);
    register_again();
    ck_assert_int_eq(watch_client_state(client), resumes[_i].if_paused);
    end(begin(), GRPC_UNAVAILABLE);
    expect_pause(resumes[_i].next_pause_ms);
    call = begin();
    register_again();
    ck_assert_int_eq(watch_client_state(client), resumes[_i].if_pending);
    end(call, GRPC_OK);
}

TEST(the_failure_of_a_replaced_call_causes_no_backoff)
{
    size_t first, second;

    open_client(WATCH_RESET_BACKOFF);
    first = begin();
    second = begin();
    end(second, GRPC_OK);
    ck_assert(!was_replaced);
    end(first, GRPC_CANCELLED);
    ck_assert(was_replaced);
    ck_assert_int_eq(watch_client_state(client), WATCH_DUE);
}

TEST(a_call_ends_a_pause_and_a_wake_up_does_not)
{
    open_client(WATCH_RESET_BACKOFF);
    watch_client_pause(client, NEVER_MS);
    watch_client_wake(client, 10);
    run_for(10);
    ck_assert_uint_eq(wakes, 1);
    ck_assert_int_eq(watch_client_state(client), WATCH_PAUSED);
    end(begin(), GRPC_OK);
    ck_assert_int_eq(watch_client_state(client), WATCH_DUE);
}

TEST(a_closed_client_outlives_its_calls_and_is_silent)
{
    size_t first, second;

    open_client(WATCH_RESET_BACKOFF);
    first = begin();
    second = begin();
    watch_client_wake(client, 0);
    watch_client_close(steal(client));
    run_for(1);
    end(first, GRPC_OK);
    end(second, GRPC_CANCELLED);
    ck_assert_uint_eq(results + wakes, 0);
}

SUITE(.set_up = loop_set_up_alone, .tear_down = tear_down);
