/*
 * The load generator and the watch's survey, against sockets of the test that answer, fail, refuse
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

#include "proto/base/mem.h"
#include "server/cli/answer.h"
#include "server/lab/load/load.h"
#include "server/lab/rehearsal/survey.h"
#include "tests/unit/cases.h"

enum { REQUESTS = 6, SHORT_MS = 300, HELD_MS = 400 };

struct places {
    struct sockaddr_in at[2];
    size_t count;
};

static size_t where(void *owner, size_t turn, struct sockaddr_in *out)
{
    const struct places *places = owner;

    *out = places->at[turn % places->count];
    return places->count;
}

/* A socket that is bound and does not listen refuses. */
static int add_place(struct places *places, bool listens)
{
    struct sockaddr_in *at = &places->at[places->count++];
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

/* The sum of the first requests. answer: NULL for none. */
static struct tally_sum measure(struct places *places, int listener, const char *answer)
{
    const struct load_options options = {(int64_t)(uv_hrtime() / 1000000), where, places, 0};
    struct pollfd ready = {answer ? listener : -1, POLLIN, 0};
    struct tally_span span = TALLY_ALL;
    struct tally tally = {0};
    struct tally_sum sum;
    struct load *load;

    ck_assert_int_eq(load_open(&options, &load), 0);
    load_follow(load, &(struct load_plan){200, answer ? HANG_MS : 100, "/x"});
    while (span.until_us == UINT64_MAX || !load_is_settled(load, span.until_us)) {
        if (poll(&ready, 1, 5) > 0)
            answer_one(listener, answer);
        tally = load_tally(load);
        if (tally.count >= REQUESTS && span.until_us == UINT64_MAX)
            span.until_us = load_now_us(load);
        tally_fini(&tally);
    }
    load_close(load, &tally);
    sum = tally_sum(&tally, span);
    tally_fini(&tally);
    close(listener);
    ck_assert_uint_ge(sum.requests, REQUESTS);
    return sum;
}

#define OK    "HTTP/1.1 200 OK\r\n"
#define HINTS "HTTP/1.1 103 Early Hints\r\nLink: </a.css>; rel=preload\r\n\r\n"

static const struct {
    const char *answer;
    enum tally_outcome outcome;
} rows[] = {
    {OK "\r\nuntil the end", TALLY_AT_ONCE},
    {OK "Transfer-Encoding: chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n", TALLY_AT_ONCE},
    {OK "x-cais-retries: 0\r\n\r\n", TALLY_AT_ONCE},
    {OK "x-cais-retries: +1\r\n\r\n", TALLY_RETRIED},
    {"HTTP/1.1 503 No\r\n\r\n", TALLY_ERROR},
    {OK "Content-Length: 9\r\n\r\nshort", TALLY_REFUSED},
    {"", TALLY_REFUSED},
    {"HTTP/1.1 100 Continue\r\n\r\n" HINTS OK "\r\n", TALLY_AT_ONCE},
    {HINTS "HTTP/1.1 500 No\r\n\r\n", TALLY_ERROR},
    {HINTS, TALLY_REFUSED},
    {NULL, TALLY_HUNG},
};

TEST(each_request_has_its_outcome, .rows = ROWS(rows))
{
    struct places places = {0};
    struct tally_sum sum = measure(&places, add_place(&places, true), rows[_i].answer);

    ck_assert_uint_eq(sum.outcomes[rows[_i].outcome], sum.requests);
}

TEST(requests_are_due_at_the_rate_while_earlier_ones_hang)
{
    struct places places = {0};
    struct tally_sum sum = measure(&places, add_place(&places, true), NULL);

    ck_assert_uint_ge(sum.requests, 20); /* In the 100 ms until the first is given up. */
}

TEST(a_task_that_refuses_is_passed_over)
{
    struct places places = {0};
    int refuser = add_place(&places, false);
    struct tally_sum sum = measure(&places, add_place(&places, true), OK "\r\n");

    ck_assert_uint_eq(sum.outcomes[TALLY_RETRIED], (sum.requests + 1) / 2);
    ck_assert_uint_eq(sum.outcomes[TALLY_AT_ONCE], sum.requests / 2);
    close(refuser);
}

struct ending {
    struct places places;
    struct load *load;
};

/* Ends the plan between a request's beginning and its connection. */
static size_t where_at_the_end(void *owner, size_t turn, struct sockaddr_in *out)
{
    struct ending *ending = owner;

    load_follow(ending->load, &(struct load_plan){0});
    return where(&ending->places, turn, out);
}

TEST(a_request_keeps_its_path_when_the_plan_ends)
{
    struct ending ending = {0};
    const struct load_options options = {(int64_t)(uv_hrtime() / 1000000), where_at_the_end,
                                         &ending, 0};
    int listener = add_place(&ending.places, true);
    struct tally tally;

    ck_assert_int_eq(load_open(&options, &ending.load), 0);
    load_follow(ending.load, &(struct load_plan){1, HANG_MS, "/x"});
    answer_one(listener, OK "\r\n");
    load_close(ending.load, &tally);
    tally_fini(&tally);
    close(listener);
}

static struct load *open_for(size_t (*find)(void *, size_t, struct sockaddr_in *),
                             struct places *places)
{
    const struct load_options options = {(int64_t)(uv_hrtime() / 1000000), find, places, 0};
    struct load *load;

    ck_assert_int_eq(load_open(&options, &load), 0);
    return load;
}

/* Ends the plan, waits for all its requests, and gives their tally. Takes the load. */
static struct tally end(struct load *load, uint64_t *out_us)
{
    struct tally tally;

    load_follow(load, &(struct load_plan){0});
    *out_us = load_now_us(load) + 1;
    while (!load_is_settled(load, *out_us + UINT64_C(20000)))
        uv_sleep(1);
    load_close(load, &tally);
    return tally;
}

TEST(a_plan_has_the_requests_from_its_beginning_to_its_end, .rows = 2)
{
    struct places places = {0};
    int refuser = add_place(&places, false);
    struct load *load = open_for(where, &places);
    struct tally tally;
    uint64_t ended_us;

    load_follow(load, &(struct load_plan){200, HANG_MS, "/x"});
    if (_i > 0) /* Else the end comes before the load's thread has seen the plan. */
        uv_sleep(33);
    tally = end(load, &ended_us);
    ck_assert_uint_gt(tally.count, 0);
    ck_assert_uint_eq(tally_sum(&tally, (struct tally_span){0, ended_us}).requests, tally.count);
    tally_fini(&tally);
    close(refuser);
}

static size_t where_slowly(void *owner, size_t turn, struct sockaddr_in *out)
{
    if (turn == 0)
        uv_sleep(HELD_MS);
    return where(owner, turn, out);
}

TEST(a_request_that_was_held_up_has_its_whole_timeout)
{
    struct places places = {0};
    struct pollfd listener = {add_place(&places, true), POLLIN, 0};
    struct load *load = open_for(where_slowly, &places);
    struct tally tally;
    uint64_t ended_us;

    load_follow(load, &(struct load_plan){1, SHORT_MS, "/x"});
    ck_assert_int_eq(poll(&listener, 1, HANG_MS), 1);
    tally = end(load, &ended_us);
    ck_assert_uint_ge(tally.requests[0].late_ms, HELD_MS);
    ck_assert_uint_ge(tally.requests[0].took_us / 1000, HELD_MS + SHORT_MS);
    tally_fini(&tally);
    close(listener.fd);
}

static const struct {
    const char *before, *behind;
} bodies[] = {
    {OK "\r\n", ""},
    {OK "Content-Length: 50331648\r\n\r\n", ""},
    {OK "Transfer-Encoding: chunked\r\n\r\n3000000\r\n", "\r\n0\r\n\r\n"},
};

TEST(an_answer_may_have_any_length, .rows = ROWS(bodies))
{
    scope(text_free) char *block = mem_zeroed(1, 1 << 20);
    struct places places = {0};
    int listener = add_place(&places, true), fd;
    struct load *load = open_for(where, &places);
    struct tally tally;
    uint64_t ended_us;

    _Static_assert(48 << 20 > ANSWER_BODY_MAX, "no such body is kept");
    load_follow(load, &(struct load_plan){1, HANG_MS, "/x"});
    fd = accept(listener, NULL, NULL);
    close(listener);
    ck_assert_int_gt(read(fd, block, 1 << 20), 0);
    send(fd, bodies[_i].before, strlen(bodies[_i].before), MSG_NOSIGNAL);
    for (int i = 0; i < 48; i++)
        send(fd, block, 1 << 20, MSG_NOSIGNAL);
    send(fd, bodies[_i].behind, strlen(bodies[_i].behind), MSG_NOSIGNAL);
    close(fd);
    tally = end(load, &ended_us);
    ck_assert_uint_eq(tally_sum(&tally, TALLY_ALL).answered, 1);
    tally_fini(&tally);
}

static int surveyed;

/* As a signal's handler it holds up the thread that has connected. */
static void answer_slowly(int signal)
{
    int fd = accept(surveyed, NULL, NULL);

    (void)signal;
    poll(NULL, 0, HELD_MS);
    send(fd, OK "\r\n", strlen(OK "\r\n"), 0);
    shutdown(fd, SHUT_WR);
}

TEST(a_survey_that_is_held_up_blames_nobody)
{
    struct places places = {0};
    char address[sizeof "127.0.0.1:65535"];
    struct survey_question question = {.address = address};

    surveyed = add_place(&places, true);
    snprintf(address, sizeof address, "127.0.0.1:%u", ntohs(places.at[0].sin_port));
    signal(SIGIO, answer_slowly);
    ck_assert_int_eq(fcntl(surveyed, F_SETOWN, getpid()), 0);
    ck_assert_int_eq(fcntl(surveyed, F_SETFL, O_ASYNC), 0);
    survey(&question, 1, HELD_MS);
    ck_assert(question.is_answered);
}

static void answer_as_in_row(void *row)
{
    const char *answer = *(const char **)row;
    int fd = accept(surveyed, NULL, NULL);
    char request[512];

    if (read(fd, request, sizeof request) > 0 && answer)
        send(fd, answer, strlen(answer), 0);
    close(fd);
}

/* A survey does not look whether a body is whole. */
TEST(a_survey_goes_by_the_final_status, .rows = ROWS(rows))
{
    const char *answer = rows[_i].answer;
    struct places places = {0};
    char address[sizeof "127.0.0.1:65535"];
    struct survey_question question = {.address = address};
    uv_thread_t server;

    surveyed = add_place(&places, true);
    snprintf(address, sizeof address, "127.0.0.1:%u", ntohs(places.at[0].sin_port));
    ck_assert_int_eq(uv_thread_create(&server, answer_as_in_row, &answer), 0);
    survey(&question, 1, HANG_MS);
    uv_thread_join(&server);
    ck_assert_int_eq(question.is_answered, answer && strstr(answer, OK));
    close(surveyed);
}
