/*
 * Tests the load generator and the watch's survey against local sockets that respond, fail, refuse
 * and hang.
 */
#include <check.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include "server/base/mem.h"
#include "server/lab/load/load.h"
#include "server/lab/rehearsal/http_check.h"
#include "server/net/response_parser.h"
#include "tests/unit/cases.h"

enum { REQUESTS = 6, SHORT_MS = 300, HELD_MS = 400 };

struct endpoints {
    struct sockaddr_in at[2];
    size_t count;
};

static size_t pick_endpoint(void *owner, size_t turn, struct sockaddr_in *out)
{
    const struct endpoints *endpoints = owner;

    *out = endpoints->at[turn % endpoints->count];
    return endpoints->count;
}

/* Add an endpoint. If it is bound but does not listen, it refuses connections. */
static int add_endpoint(struct endpoints *endpoints, bool listens)
{
    struct sockaddr_in *at = &endpoints->at[endpoints->count++];
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    socklen_t len = sizeof *at;

    *at = (struct sockaddr_in){.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    ck_assert_int_eq(bind(fd, at, len), 0);
    ck_assert_int_eq(getsockname(fd, at, &len), 0);
    ck_assert(!listens || listen(fd, SOMAXCONN) == 0);
    return fd;
}

static void answer_one(int listener, const char *answer)
{
    char request[512];
    int fd = accept(listener, NULL, NULL);

    ck_assert_int_gt(read(fd, request, sizeof request), 0);
    ck_assert_mem_eq(request, "GET /x HTTP/1.1\r\n", strlen("GET /x HTTP/1.1\r\n"));
    ck_assert_int_eq(write(fd, answer, strlen(answer)), (ssize_t)strlen(answer));
    close(fd);
}

/* Return the totals of the first requests. A NULL `answer` means that no response is sent. */
static struct load_stats_summary measure(struct endpoints *endpoints, int listener,
                                         const char *answer, bool is_balancer)
{
    struct load_plan plan = {.rate = 200, .timeout_ms = answer ? HANG_MS : 100, .paths = {"/x"}};
    const struct load_options options = {(int64_t)(uv_hrtime() / 1000000), pick_endpoint, endpoints,
                                         0};
    struct pollfd ready = {answer ? listener : -1, POLLIN, 0};
    struct load_stats_span span = LOAD_STATS_ALL;
    struct load_stats tally = {0};
    struct load_stats_summary sum;
    struct load *load;

    ck_assert_int_eq(load_open(&options, &load), 0);
    if (is_balancer)
        plan.entry =
            (struct service_entry){.address = endpoints->at[0], .is_http = true, .groups = "own "};
    load_set_plan(load, &plan);
    while (span.until_us == UINT64_MAX || !load_is_done_until(load, span.until_us)) {
        if (poll(&ready, 1, 5) > 0)
            answer_one(listener, answer);
        tally = load_copy_stats(load);
        if (tally.count >= REQUESTS && span.until_us == UINT64_MAX)
            span.until_us = load_now_us(load);
        load_stats_fini(&tally);
    }
    load_close(load, &tally);
    sum = load_stats_summary(&tally, span);
    load_stats_fini(&tally);
    close(listener);
    ck_assert_uint_ge(sum.requests, REQUESTS);
    return sum;
}

#define OK    "HTTP/1.1 200 OK\r\n"
#define HINTS "HTTP/1.1 103 Early Hints\r\nLink: </a.css>; rel=preload\r\n\r\n"

static const struct {
    const char *answer;
    enum load_stats_outcome outcome;
} rows[] = {
    {OK "\r\nuntil the end", LOAD_STATS_FIRST_TRY},
    {OK "Transfer-Encoding: chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n", LOAD_STATS_FIRST_TRY},
    {OK "x-cais-retries: 0\r\n\r\n", LOAD_STATS_FIRST_TRY},
    {OK "x-cais-retries: +1\r\n\r\n", LOAD_STATS_RETRIED},
    {"HTTP/1.1 503 No\r\n\r\n", LOAD_STATS_ERROR},
    {OK "Content-Length: 9\r\n\r\nshort", LOAD_STATS_REFUSED},
    {"", LOAD_STATS_REFUSED},
    {"HTTP/1.1 100 Continue\r\n\r\n" HINTS OK "\r\n", LOAD_STATS_FIRST_TRY},
    {HINTS "HTTP/1.1 500 No\r\n\r\n", LOAD_STATS_ERROR},
    {HINTS, LOAD_STATS_REFUSED},
    {NULL, LOAD_STATS_HUNG},
};

TEST(each_request_has_its_outcome, .rows = ROWS(rows))
{
    struct endpoints endpoints = {0};
    struct load_stats_summary sum =
        measure(&endpoints, add_endpoint(&endpoints, true), rows[_i].answer, false);

    ck_assert_uint_eq(sum.outcomes[rows[_i].outcome], sum.requests);
}

#define FROM(group) "X-Cais-Retries: 0\r\nX-Cais-Target-Group: " group "\r\n\r\n"
#define MOVED(to)   "HTTP/1.1 301 Moved\r\nLocation: " to "\r\n"

static const struct {
    const char *answer;
    enum load_stats_outcome outcome;
} balanced[] = {
    {OK FROM("own"), LOAD_STATS_FIRST_TRY},
    {OK FROM("other"), LOAD_STATS_MISROUTED},
    {OK "\r\n", LOAD_STATS_MISROUTED},
    {MOVED("https://elsewhere.test/") "\r\n", LOAD_STATS_MISROUTED},
    {MOVED("https://elsewhere.test/") FROM("own"), LOAD_STATS_FIRST_TRY},
    {MOVED("/x") "\r\n", LOAD_STATS_MISROUTED},
};

TEST(only_a_task_of_the_service_answers_through_a_load_balancer, .rows = ROWS(balanced))
{
    struct endpoints endpoints = {0};
    struct load_stats_summary sum =
        measure(&endpoints, add_endpoint(&endpoints, true), balanced[_i].answer, true);

    ck_assert_uint_eq(sum.outcomes[balanced[_i].outcome], sum.requests);
}

TEST(requests_are_due_at_the_rate_while_earlier_ones_hang)
{
    struct endpoints endpoints = {0};
    struct load_stats_summary sum =
        measure(&endpoints, add_endpoint(&endpoints, true), NULL, false);

    ck_assert_uint_ge(sum.requests, 20); /* In the 100 ms until the first one times out. */
}

TEST(a_task_that_refuses_is_passed_over)
{
    struct endpoints endpoints = {0};
    int refuser = add_endpoint(&endpoints, false);
    struct load_stats_summary sum =
        measure(&endpoints, add_endpoint(&endpoints, true), OK "\r\n", false);

    ck_assert_uint_eq(sum.outcomes[LOAD_STATS_RETRIED], (sum.requests + 1) / 2);
    ck_assert_uint_eq(sum.outcomes[LOAD_STATS_FIRST_TRY], sum.requests / 2);
    close(refuser);
}

struct ending {
    struct endpoints endpoints;
    struct load *load;
};

/* Stop the plan after a request has started but before it connects. */
static size_t pick_endpoint_and_stop(void *owner, size_t turn, struct sockaddr_in *out)
{
    struct ending *ending = owner;

    load_set_plan(ending->load, &(struct load_plan){0});
    return pick_endpoint(&ending->endpoints, turn, out);
}

TEST(a_request_keeps_its_path_when_the_plan_ends)
{
    struct ending ending = {0};
    const struct load_options options = {(int64_t)(uv_hrtime() / 1000000), pick_endpoint_and_stop,
                                         &ending, 0};
    int listener = add_endpoint(&ending.endpoints, true);
    struct load_stats tally;

    ck_assert_int_eq(load_open(&options, &ending.load), 0);
    load_set_plan(ending.load,
                  &(struct load_plan){.rate = 1, .timeout_ms = HANG_MS, .paths = {"/x"}});
    answer_one(listener, OK "\r\n");
    load_close(ending.load, &tally);
    load_stats_fini(&tally);
    close(listener);
}

static struct load *open_for(size_t (*find)(void *, size_t, struct sockaddr_in *),
                             struct endpoints *endpoints)
{
    const struct load_options options = {(int64_t)(uv_hrtime() / 1000000), find, endpoints, 0};
    struct load *load;

    ck_assert_int_eq(load_open(&options, &load), 0);
    return load;
}

/* Stop the plan, wait for all its requests, and return their results. Takes ownership of `load`. */
static struct load_stats finish_load(struct load *load, uint64_t *out_us)
{
    struct load_stats tally;

    load_set_plan(load, &(struct load_plan){0});
    *out_us = load_now_us(load) + 1;
    while (!load_is_done_until(load, *out_us + UINT64_C(20000)))
        uv_sleep(1);
    load_close(load, &tally);
    return tally;
}

/* As a child has between fork and exec. */
TEST(a_request_counts_once_while_its_socket_has_a_copy)
{
    struct endpoints endpoints = {0};
    int listener = add_endpoint(&endpoints, true), first_free = dup(listener);
    struct load *load = open_for(pick_endpoint, &endpoints);
    struct load_stats tally;
    uint64_t end_us;

    load_set_plan(load, &(struct load_plan){.rate = 1, .timeout_ms = SHORT_MS, .paths = {"/x"}});
    ck_assert_int_eq(poll(&(struct pollfd){listener, POLLIN, 0}, 1, HANG_MS), 1);
    for (int fd = first_free; fd < first_free + 32; fd++)
        (void)fcntl(fd, F_DUPFD, first_free + 32);
    close(accept(listener, NULL, NULL));
    tally = finish_load(load, &end_us);
    ck_assert_uint_ge(tally.count, 1);
    ck_assert_uint_le(tally.count, 1 + end_us / 1000000);
    load_stats_fini(&tally);
}

TEST(a_plan_has_the_requests_from_its_beginning_to_its_end, .rows = 2)
{
    struct endpoints endpoints = {0};
    int refuser = add_endpoint(&endpoints, false);
    struct load *load = open_for(pick_endpoint, &endpoints);
    struct load_stats tally;
    uint64_t ended_us;

    load_set_plan(load, &(struct load_plan){.rate = 200, .timeout_ms = HANG_MS, .paths = {"/x"}});
    if (_i > 0) /* Otherwise the plan stops before the load thread has seen it. */
        uv_sleep(33);
    tally = finish_load(load, &ended_us);
    ck_assert_uint_gt(tally.count, 0);
    ck_assert_uint_eq(load_stats_summary(&tally, (struct load_stats_span){0, ended_us}).requests,
                      tally.count);
    load_stats_fini(&tally);
    close(refuser);
}

static size_t pick_endpoint_slowly(void *owner, size_t turn, struct sockaddr_in *out)
{
    if (turn == 0)
        uv_sleep(HELD_MS);
    return pick_endpoint(owner, turn, out);
}

TEST(a_request_that_was_held_up_has_its_whole_timeout)
{
    struct endpoints endpoints = {0};
    struct pollfd listener = {add_endpoint(&endpoints, true), POLLIN, 0};
    struct load *load = open_for(pick_endpoint_slowly, &endpoints);
    struct load_stats tally;
    uint64_t ended_us;

    load_set_plan(load, &(struct load_plan){.rate = 1, .timeout_ms = SHORT_MS, .paths = {"/x"}});
    ck_assert_int_eq(poll(&listener, 1, HANG_MS), 1);
    tally = finish_load(load, &ended_us);
    ck_assert_uint_ge(tally.requests[0].late_ms, HELD_MS);
    ck_assert_uint_ge(tally.requests[0].latency_us / 1000, HELD_MS + SHORT_MS);
    load_stats_fini(&tally);
    close(listener.fd);
}

enum { OVERLOAD_TURNS = 600 };

static struct load *overloaded;
static uv_sem_t has_counted;
static size_t finished_count;

/* At 5,000 requests a second, the thread falls ever further behind. */
static size_t pick_endpoint_overloaded(void *owner, size_t turn, struct sockaddr_in *out)
{
    uv_sleep(1);
    if (turn == OVERLOAD_TURNS) {
        struct load_stats tally = load_copy_stats(overloaded);

        finished_count = tally.count;
        load_stats_fini(&tally);
        uv_sem_post(&has_counted);
    }
    return pick_endpoint(owner, turn, out);
}

TEST(requests_time_out_while_the_thread_is_behind)
{
    struct endpoints endpoints = {0};
    int listener = add_endpoint(&endpoints, true);
    struct load_stats tally;

    uv_sem_init(&has_counted, 0);
    overloaded = open_for(pick_endpoint_overloaded, &endpoints);
    load_set_plan(overloaded, &(struct load_plan){.rate = 5000, .timeout_ms = 1, .paths = {"/x"}});
    uv_sem_wait(&has_counted);
    load_close(overloaded, &tally);
    ck_assert_uint_gt(finished_count, OVERLOAD_TURNS / 2);
    load_stats_fini(&tally);
    close(listener);
}

static const struct {
    const char *before, *after;
} bodies[] = {
    {OK "\r\n", ""},
    {OK "Content-Length: 50331648\r\n\r\n", ""},
    {OK "Transfer-Encoding: chunked\r\n\r\n3000000\r\n", "\r\n0\r\n\r\n"},
};

TEST(a_response_may_have_any_length, .rows = ROWS(bodies))
{
    scope(text_free) char *block = mem_zeroed(1, 1 << 20);
    struct endpoints endpoints = {0};
    int listener = add_endpoint(&endpoints, true), fd;
    struct load *load = open_for(pick_endpoint, &endpoints);
    struct load_stats tally;
    uint64_t ended_us;

    _Static_assert(48 << 20 > RESPONSE_PARSER_BODY_MAX, "no such body is kept");
    load_set_plan(load, &(struct load_plan){.rate = 1, .timeout_ms = HANG_MS, .paths = {"/x"}});
    fd = accept(listener, NULL, NULL);
    close(listener);
    ck_assert_int_gt(read(fd, block, 1 << 20), 0);
    send(fd, bodies[_i].before, strlen(bodies[_i].before), MSG_NOSIGNAL);
    for (int i = 0; i < 48; i++)
        send(fd, block, 1 << 20, MSG_NOSIGNAL);
    send(fd, bodies[_i].after, strlen(bodies[_i].after), MSG_NOSIGNAL);
    close(fd);
    tally = finish_load(load, &ended_us);
    ck_assert_uint_eq(load_stats_summary(&tally, LOAD_STATS_ALL).answered, 1);
    load_stats_fini(&tally);
}

static int survey_listener;

/* Runs as a signal handler, so it delays the thread that connected. */
static void answer_slowly(int signal)
{
    int fd = accept(survey_listener, NULL, NULL);

    (void)signal;
    poll(NULL, 0, HELD_MS);
    send(fd, OK "\r\n", strlen(OK "\r\n"), 0);
    shutdown(fd, SHUT_WR);
}

TEST(a_survey_that_is_held_up_blames_nobody)
{
    struct endpoints endpoints = {0};
    char address[sizeof "127.0.0.1:65535"];
    struct http_check_target question = {.address = address};

    survey_listener = add_endpoint(&endpoints, true);
    snprintf(address, sizeof address, "127.0.0.1:%u", ntohs(endpoints.at[0].sin_port));
    signal(SIGIO, answer_slowly);
    ck_assert_int_eq(fcntl(survey_listener, F_SETOWN, getpid()), 0);
    ck_assert_int_eq(fcntl(survey_listener, F_SETFL, O_ASYNC), 0);
    http_check(&question, 1, HELD_MS);
    ck_assert(question.is_answered);
}

static void answer_as_in_row(void *row)
{
    const char *answer = *(const char **)row;
    int fd = accept(survey_listener, NULL, NULL);
    char request[512];

    if (read(fd, request, sizeof request) > 0 && answer)
        send(fd, answer, strlen(answer), 0);
    close(fd);
}

/* A survey does not check that the body is complete. */
TEST(a_survey_goes_by_the_final_status, .rows = ROWS(rows))
{
    const char *answer = rows[_i].answer;
    struct endpoints endpoints = {0};
    char address[sizeof "127.0.0.1:65535"];
    struct http_check_target question = {.address = address};
    uv_thread_t server;

    survey_listener = add_endpoint(&endpoints, true);
    snprintf(address, sizeof address, "127.0.0.1:%u", ntohs(endpoints.at[0].sin_port));
    ck_assert_int_eq(uv_thread_create(&server, answer_as_in_row, &answer), 0);
    http_check(&question, 1, HANG_MS);
    uv_thread_join(&server);
    ck_assert_int_eq(question.is_answered, answer && strstr(answer, OK));
    close(survey_listener);
}
