/* Test task connections that workers have tunnelled to the API. */
#include <sys/resource.h>

#include "proto/limits/api.h"
#include "tests/unit/api_world.h"
#include "tests/unit/cases.h"

#define GOOD "POST / HTTP/1.1\r\n" JSON_TYPE AUTHORIZATION TARGET("ListClusters")

/* Hand a new connection to the API and return the task's end. */
static int connect_task(void)
{
    struct timeval timeout = {.tv_sec = HANG_S};
    int ends[2];

    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
    setsockopt(ends[0], SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    ck_assert(api_adopt_connection(world.api, ends[1]));
    return ends[0];
}

static const struct {
    const char *head;
    int status;
    const char *expected;
} cases[] = {
    {"GET /cais/status HTTP/1.1\r\n", 403, "Tasks may only use the API"},
    {"GET /metrics HTTP/1.1\r\n", 403, "Tasks may only use the API"},
    {"GET /console HTTP/1.1\r\n", 403, "Tasks may only use the API"},
    {"GET / HTTP/1.1\r\n", 405, "The ECS API is POST /"},
    {"POST / HTTP/1.1\r\n" JSON_TYPE TARGET("ListClusters"), 400, "Missing Authentication Token"},
    {GOOD, 400, "UnrecognizedClientException"}, /* Callers other than tasks may use any key here. */
    {"POST / HTTP/1.1\r\n" JSON_TYPE AUTHORIZATION "X-Amz-Target: Cais.ListTokens\r\n", 400,
     "UnknownOperation"},
};

TEST(a_connection_from_a_task_reaches_only_the_api_endpoints, .rows = ROWS(cases))
{
    int fd = connect_task();
    struct reply reply;

    for (int i = 0; i < 2; i++) { /* The connection stays open. */
        send_request(fd, cases[_i].head, "{}", cases[_i].head[0] == 'P' ? 2 : 0);
        reply = read_reply(fd);
        ck_assert_msg(reply.status == cases[_i].status && strstr(reply.body, cases[_i].expected),
                      "%s%s", reply.head, reply.body);
        free(reply.body);
    }
    ck_assert_int_eq(world.submitted, 0);
    close(fd);
}

TEST(closing_the_api_closes_its_open_connections)
{
    int idle = connect_task(), silent = connect_task();
    char byte;

    send_request(idle, GOOD, "{}", 2);
    free(read_reply(idle).body);
    api_close(world.api);
    world.api = NULL;
    ck_assert_int_le(recv(idle, &byte, 1, 0), 0);
    ck_assert_int_le(recv(silent, &byte, 1, 0), 0);
    close(idle);
    close(silent);
}

TEST(a_connection_over_the_limit_displaces_the_oldest)
{
    /* This process holds both ends. */
    const rlim_t max_files = 2 * (rlim_t)LIMIT_API_CONNECTIONS + 1024;
    struct rlimit files = {max_files, max_files};
    int fds[LIMIT_API_CONNECTIONS], ends[2];

    ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &files), 0);
    for (size_t i = 0; i < LIMIT_API_CONNECTIONS; i++) {
        ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
        fds[i] = ends[0];
        ck_assert(api_adopt_connection(world.api, ends[1]));
    }
    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
    ck_assert(api_adopt_connection(world.api, ends[1]));
    ck_assert_int_eq(recv(fds[0], &(char){0}, 1, 0), 0);
    close(ends[0]);
    for (size_t i = 0; i < LIMIT_API_CONNECTIONS; i++)
        close(fds[i]);
}

SUITE(.set_up = world_open, .tear_down = world_close);
