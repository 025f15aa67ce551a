/*
 * A gateway in small: libmicrohttpd takes a client's request, and passes it on to a server whose
 * part the test plays, with plain sockets on both sides.
 */
#pragma once

#include <check.h>
#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/mem.h"
#include "server/manager/gateway/upstream.h"
#include "tests/unit/cases.h"

enum { HEAD_CHARS = 4096 };

static struct {
    struct upstream *upstream;
    struct MHD_Daemon *daemon;
    int listener; /* The server's. */
    unsigned port, gateway_port;
    int64_t length;  /* What relays are told; -2: as the client says. */
    const char *url; /* In place of the server's own; or NULL. */
} world;

/* ---- the gateway */

static int64_t length_of(struct MHD_Connection *connection)
{
    const char *length = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, "Content-Length");

    if (MHD_lookup_connection_value(connection, MHD_HEADER_KIND, "Transfer-Encoding"))
        return RELAY_LENGTH_UNKNOWN;
    return length ? strtoll(length, NULL, 10) : 0;
}

static struct relay *begin(struct MHD_Connection *connection, const char *path, const char *method)
{
    struct bytes headers[] = {{"X-Empty:", 8}, {"X-Test: yes", 11}};
    scope(text_free) char *url =
        world.url ? mem_string(world.url) : mem_format("http://127.0.0.1:%u%s", world.port, path);
    const struct relay_request request = {method, url, headers, 2, length_of(connection)};

    return relay_begin(world.upstream, connection, &request);
}

static enum MHD_Result refuse(struct MHD_Connection *connection, const char *why)
{
    struct MHD_Response *response =
        MHD_create_response_from_buffer(strlen(why), (void *)(uintptr_t)why, MHD_RESPMEM_MUST_COPY);
    enum MHD_Result result = MHD_queue_response(connection, 502, response);

    MHD_destroy_response(response);
    return result;
}

static bool leave_out_secret(void *context, const char *name, const char *value,
                             struct buffer *instead)
{
    (void)context;
    if (strcasecmp(name, "Location") == 0)
        buffer_append_format(instead, "%s?changed", value);
    return strcasecmp(name, "X-Secret") != 0;
}

static enum MHD_Result finish(struct MHD_Connection *connection, struct relay *relay)
{
    struct MHD_Response *response;
    enum MHD_Result result;

    relay_end_body(relay);
    switch (relay_await(relay)) {
    case RELAY_WAITS:
        return MHD_YES;
    case RELAY_FAILED:
        return refuse(connection, relay_failure(relay));
    case RELAY_ANSWERED:
        break;
    }
    response = relay_response(relay, leave_out_secret, NULL);
    result = MHD_queue_response(connection, relay_status(relay), response);
    MHD_destroy_response(response);
    return result;
}

static enum MHD_Result on_request(void *context, struct MHD_Connection *connection, const char *url,
                                  const char *method, const char *version, const char *data,
                                  size_t *len, void **held)
{
    (void)context;
    (void)version;
    if (!*held) {
        *held = begin(connection, url, method);
        return *held ? MHD_YES : refuse(connection, "no relay");
    }
    return *len > 0 ? relay_take(*held, data, len) : finish(connection, *held);
}

static void on_end(void *context, struct MHD_Connection *connection, void **held,
                   enum MHD_RequestTerminationCode how)
{
    (void)context;
    (void)connection;
    (void)how;
    relay_free(*held);
    *held = NULL;
}

/* ---- sockets */

static inline int listen_anywhere(unsigned *out_port)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof at;
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    ck_assert_int_eq(bind(fd, (struct sockaddr *)&at, sizeof at), 0);
    ck_assert_int_eq(listen(fd, 16), 0);
    getsockname(fd, (struct sockaddr *)&at, &size);
    *out_port = ntohs(at.sin_port);
    return fd;
}

static void set_patience(int fd)
{
    struct timeval patience = {.tv_sec = HANG_S};

    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
}

static int dial(void)
{
    struct sockaddr_in at = {.sin_family = AF_INET,
                             .sin_port = htons((uint16_t)world.gateway_port),
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    ck_assert_int_eq(connect(fd, (struct sockaddr *)&at, sizeof at), 0);
    set_patience(fd);
    return fd;
}

static int accept_one(void)
{
    struct pollfd waiting = {.fd = world.listener, .events = POLLIN};
    int fd;

    ck_assert_int_eq(poll(&waiting, 1, HANG_MS), 1);
    fd = accept(world.listener, NULL, NULL);
    ck_assert_int_ge(fd, 0);
    set_patience(fd);
    return fd;
}

static void say(int fd, const char *text)
{
    ck_assert_int_eq(send(fd, text, strlen(text), MSG_NOSIGNAL), (ssize_t)strlen(text));
}

/* Read exactly so many bytes, with a NUL behind them. */
static void hear(int fd, char *out, size_t len)
{
    size_t got = 0;

    while (got < len) {
        ssize_t n = recv(fd, out + got, len - got, 0);

        ck_assert_msg(n > 0, "after %zu bytes: %zd %s", got, n, strerror(errno));
        got += (size_t)n;
    }
    out[len] = '\0';
}

/* Read a head, up to its empty line. */
static void hear_head(int fd, char out[HEAD_CHARS])
{
    size_t len = 0;

    do {
        ck_assert_uint_lt(len, HEAD_CHARS - 1);
        hear(fd, out + len, 1);
        len++;
    } while (len < 4 || strcmp(out + len - 4, "\r\n\r\n") != 0);
}

/* The other side has closed the connection, or does so soon. */
static bool is_ended(int fd)
{
    char piece[65536];
    ssize_t n;

    while ((n = recv(fd, piece, sizeof piece, 0)) > 0)
        ;
    return n == 0 || errno == ECONNRESET;
}

/* ---- the world */

static void open_world(unsigned silence_ms, unsigned idle_s)
{
    const struct upstream_config config = {.name = "test", .silence_ms = silence_ms};

    world.listener = listen_anywhere(&world.port);
    ck_assert_int_eq(upstream_open(&config, &world.upstream), 0);
    world.daemon =
        MHD_start_daemon(MHD_USE_EPOLL_INTERNAL_THREAD | MHD_ALLOW_SUSPEND_RESUME, 0, NULL, NULL,
                         on_request, NULL, MHD_OPTION_NOTIFY_COMPLETED, on_end, NULL,
                         MHD_OPTION_CONNECTION_TIMEOUT, idle_s, MHD_OPTION_END);
    ck_assert_ptr_nonnull(world.daemon);
    world.gateway_port = MHD_get_daemon_info(world.daemon, MHD_DAEMON_INFO_BIND_PORT)->port;
}

static void close_world(void)
{
    upstream_stop(world.upstream);
    MHD_stop_daemon(world.daemon);
    upstream_free(world.upstream);
    close(world.listener);
}
