/*
 * A mock of the operator's registry or object store, behind the API server. Each connection carries
 * one request and gets the next response.
 */
#pragma once

#include "tests/unit/api_world.h"

enum { RESPONSES_MAX = 8, REQUEST_CHARS = 4096 };

static struct {
    int listener;
    unsigned port;
    pthread_t thread;
    /* NULL-terminated. %u is replaced by the server's port. */
    const char *responses[RESPONSES_MAX + 1];
    char received[RESPONSES_MAX][REQUEST_CHARS];
    size_t answered, unexpected;
} upstream;

static void answer_one(int fd, size_t at)
{
    char *received = upstream.received[at];
    scope(text_free) char *answer = NULL;
    size_t len = 0, body = 0;
    const char *end = NULL, *length;

    while ((!end || len < (size_t)(end + 4 - received) + body) && len < REQUEST_CHARS - 1) {
        ssize_t got = recv(fd, received + len, REQUEST_CHARS - 1 - len, 0);

        if (got <= 0)
            break;
        received[len += (size_t)got] = '\0';
        end = strstr(received, "\r\n\r\n");
        length = strcasestr(received, "Content-Length: ");
        body = length ? strtoul(length + 16, NULL, 10) : 0;
    }
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
    answer = mem_format(upstream.responses[at], upstream.port);
#pragma GCC diagnostic pop
    send_all(fd, answer, strlen(answer));
}

static void *answer_all(void *context)
{
    (void)context;
    for (int fd; (fd = accept(upstream.listener, NULL, NULL)) >= 0; close(fd))
        if (upstream.responses[upstream.answered])
            answer_one(fd, upstream.answered++);
        else
            upstream.unexpected++;
    return NULL;
}

#define start_upstream(...) start_responses((const char *[RESPONSES_MAX]){__VA_ARGS__})

static void start_responses(const char *responses[RESPONSES_MAX])
{
    memcpy(upstream.responses, responses, RESPONSES_MAX * sizeof *responses);
    ck_assert_int_eq(pthread_create(&upstream.thread, NULL, answer_all, NULL), 0);
}

/* Stop the server, which must have received exactly one request for each response. */
static void end(void)
{
    shutdown(upstream.listener, SHUT_RDWR);
    pthread_join(upstream.thread, NULL);
    ck_assert_pstr_eq(upstream.responses[upstream.answered], NULL);
    ck_assert_uint_eq(upstream.unexpected, 0);
}

/* Return the server's URL. The caller frees it, and closes upstream.listener. */
static char *open_upstream(void)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof at;

    upstream.listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    ck_assert_int_eq(bind(upstream.listener, (const struct sockaddr *)&at, sizeof at), 0);
    ck_assert_int_eq(listen(upstream.listener, 8), 0);
    ck_assert_int_eq(getsockname(upstream.listener, (struct sockaddr *)&at, &size), 0);
    upstream.port = ntohs(at.sin_port);
    return mem_format("http://127.0.0.1:%u", upstream.port);
}

/* Return the path of a new file with the mode 0600. The caller removes and frees it. */
static inline char *private_file(const char *text)
{
    char *path = mem_string("/tmp/upstream-XXXXXX");
    int fd = mkstemp(path);

    ck_assert_int_eq(write(fd, text, strlen(text)), (ssize_t)strlen(text));
    close(fd);
    return path;
}

static inline void expect(struct reply *reply, int status, const char *substring)
{
    ck_assert_msg(reply->status == status && strstr(reply->body, substring), "%d %s", reply->status,
                  reply->body);
    free(reply->body);
}
