/* Test that a caller's costly requests wait for each other, and for nobody else's. */
#include "server/manager/http/http_internal.h"
#include "tests/unit/api_world.h"
#include "tests/unit/cases.h"

#define ECS "POST / HTTP/1.1\r\n" JSON_TYPE AUTHORIZATION TARGET("CreateCluster")
#define SECRETS                                                                                    \
    "POST / HTTP/1.1\r\n" JSON_TYPE AUTHORIZATION "X-Amz-Target: secretsmanager.ListSecrets\r\n"

enum { LARGE = BUDGET_COST * 2 / 3, COUNT = 4 };

static int fds[COUNT];

static int send_padded(const char *head, int bytes)
{
    scope(text_free) char *body = mem_format("%*s", bytes, "{}");
    int fd = dial();

    send_request(fd, head, body, strlen(body));
    return fd;
}

static void expect_status(int fd, int status, const char *piece)
{
    struct reply reply = read_reply(fd);

    ck_assert_int_eq(reply.status, status);
    ck_assert(!piece || strstr(reply.body, piece));
    free(reply.body);
    close(fd);
}

static size_t count_waiting(void)
{
    size_t count = 0;

    pthread_mutex_lock(&world.api->lock);
    list_each (link, &world.api->budgets.waiting)
        count++;
    pthread_mutex_unlock(&world.api->lock);
    return count;
}

/* The first request reaches the core, which holds it. */
static void fill_budget(void)
{
    world_hold(true);
    for (size_t i = 0; i < COUNT; i++) {
        fds[i] = send_padded(ECS, LARGE);
        world_await(&world.submitted, 1);
        while (count_waiting() < i)
            sched_yield();
    }
    ck_assert_int_eq(world.submitted, 1);
}

static void set_deadlines(uint64_t until_ms)
{
    pthread_mutex_lock(&world.api->lock);
    list_each (link, &world.api->budgets.waiting)
        list_entry(link, struct claim, link)->until_ms = until_ms;
    pthread_mutex_unlock(&world.api->lock);
}

TEST(small_requests_and_other_shares_pass_those_that_wait)
{
    int small, other;

    fill_budget();
    set_deadlines(UINT64_MAX);
    small = send_padded(ECS, 2);
    other = send_padded(SECRETS, LARGE);
    world_await(&world.submitted, 3);
    ck_assert_uint_eq(count_waiting(), COUNT - 1);
    world_hold(false);
    expect_status(small, 200, NULL);
    expect_status(other, 200, NULL);
    for (size_t i = 0; i < COUNT; i++)
        expect_status(fds[i], 200, "clusterArn");
    ck_assert(list_is_empty(&world.api->budgets.granted));
}

static bool has_pause_thread(void)
{
    bool has;

    pthread_mutex_lock(&world.api->lock);
    has = world.api->has_pause_thread;
    pthread_mutex_unlock(&world.api->lock);
    return has;
}

static void date_back_claims(uint64_t claimed_ms)
{
    pthread_mutex_lock(&world.api->lock);
    list_each (link, &world.api->budgets.waiting)
        list_entry(link, struct http_exchange, claim.link)->claimed_ms = claimed_ms;
    pthread_mutex_unlock(&world.api->lock);
}

static const struct {
    const char *why;
    uint64_t claimed_ms, contended_until_ms;
    bool is_paused;
} backlogs[] = {
    {"a long wait beside another caller", 0, UINT64_MAX, true},
    {"nobody else is calling", 0, 0, false},
    {"a brief burst", UINT64_MAX / 2, UINT64_MAX, false},
};

TEST(only_a_backlog_beside_other_callers_is_paused, .rows = ROWS(backlogs))
{
    fill_budget();
    set_deadlines(UINT64_MAX);
    date_back_claims(backlogs[_i].claimed_ms);
    world.api->contended_until_ms = backlogs[_i].contended_until_ms;
    world_hold(false);
    for (size_t i = 0; i < COUNT; i++)
        expect_status(fds[i], 200, "clusterArn");
    ck_assert_msg(has_pause_thread() == backlogs[_i].is_paused, "%s", backlogs[_i].why);
}

TEST(a_pause_holds_up_only_its_caller_and_only_until_it_ends)
{
    struct claim claims[] = {{.caller = 1}, {.caller = 1}, {.caller = 2}, {.caller = 2}};
    struct budgets budgets;
    uint64_t caller = 0;

    budgets_init(&budgets);
    for (size_t i = 0; i < ROWS(claims); i++) {
        claims[i].cost = BUDGET_COST;
        claims[i].until_ms = UINT64_MAX;
        budgets_claim(&budgets, &claims[i]);
    }
    budgets_release(&claims[0]);
    budgets_release(&claims[2]);
    ck_assert(budgets_pause(&budgets, 1, 100));
    ck_assert_ptr_eq(budgets_decide(&budgets, 2, 99), &claims[3]);
    ck_assert_ptr_null(budgets_decide(&budgets, 1, 99));
    ck_assert_uint_eq(budgets_next_pause_end(&budgets, &caller), 100);
    ck_assert_ptr_eq(budgets_decide(&budgets, caller, 100), &claims[1]);
    ck_assert_int_eq(claims[1].state, CLAIM_GRANTED);
    ck_assert_uint_eq(budgets_next_pause_end(&budgets, &caller), 0);
}

TEST(a_request_that_has_waited_too_long_is_throttled_and_has_no_effect)
{
    fill_budget();
    set_deadlines(0);
    world_hold(false);
    expect_status(fds[0], 200, NULL);
    for (size_t i = 1; i < COUNT; i++)
        expect_status(fds[i], 400, "ThrottlingException");
    ck_assert_int_eq(world.submitted, 1);
}

TEST(closing_ends_the_requests_that_wait)
{
    fill_budget();
    api_close(steal(world.api));
    for (size_t i = 0; i < COUNT; i++)
        expect_status(fds[i], 0, NULL);
    world_hold(false);
    world_await(&world.finished, 1);
}

TEST(a_read_is_costly_after_a_costly_response)
{
    json_decref(ecs_ok("ListClusters", "{}"));
    for (size_t i = 0; i < RENDER_COSTS; i++)
        if (world.api->render_costs[i] > 0)
            world.api->render_costs[i] = BUDGET_COST;
    world_hold(true);
    for (size_t i = 0; i < 2; i++)
        fds[i] =
            send_padded("POST / HTTP/1.1\r\n" JSON_TYPE AUTHORIZATION TARGET("ListClusters"), 2);
    while (count_waiting() == 0)
        sched_yield();
    set_deadlines(UINT64_MAX);
    world_hold(false);
    for (size_t i = 0; i < 2; i++)
        expect_status(fds[i], 200, NULL);
}

TEST(a_caller_cannot_fill_the_memory_with_waiting_requests)
{
    struct claim claims[] = {{.caller = 1}, {.caller = 1}, {.caller = 1}, {.caller = 2}};
    static const enum claim_state expected[] = {CLAIM_GRANTED, CLAIM_WAITING, CLAIM_REFUSED,
                                                CLAIM_GRANTED};
    struct budgets budgets;

    budgets_init(&budgets);
    for (size_t i = 0; i < ROWS(claims); i++) {
        claims[i].cost = BUDGET_COST;
        claims[i].bytes = BUDGET_WAITING_BYTES;
        budgets_claim(&budgets, &claims[i]);
        ck_assert_int_eq(claims[i].state, expected[i]);
    }
}

SUITE(.set_up = world_open, .tear_down = world_close);
