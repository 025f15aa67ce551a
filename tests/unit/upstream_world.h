/*
 * Test fixture: a minimal gateway. libmicrohttpd accepts a client's request and forwards it to a
 * mock server; the test uses plain sockets on both sides.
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

#include "server/base/mem.h"
#include "server/manager/http/proxy/upstream.h"
#include "tests/unit/cases.h"

enum { HEAD_CHARS = 4096 };

static struct {
    struct upstream *upstream;
    struct MHD_Daemon *daemon;
    int listener; /* The mock server's listening socket. */
    unsigned port, gateway_port;
    int64_t length;  /* The body length passed to relays; -2: the client's. */
    const char *url; /* Overrides the mock server's URL, unless NULL. */
} world;

/* ---- the gateway */

static int64_t length_of(struct MHD_Connection *connection)
{
    const char *length = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, "Content-Length");

    if (MHD_lookup_connection_value(connection, MHD_HEADER_KIND, "Transfer-Encoding"))
        return RELAY_LENGTH_UNKNOWN;
    return length ? strtoll(length, NULL, 10) : 0;
}

static struct relay *start_relay(struct MHD_Connection *connection, const char *path,
                                 const char *method)
{
    struct bytes headers[] = {{"X-Empty:", 8}, {"X-Test: yes", 11}};
    scope(text_free) char *url =
        world.url ? mem_string(world.url) : mem_format("http://127.0.0.1:%u%s", world.port, path);
    const struct relay_request request = {method, url, headers, 2, length_of(connection), false};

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

static bool filter_header(void *context, const char *name, const char *value,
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
    case RELAY_WAITING:
        return MHD_YES;
    case RELAY_FAILED:
        return refuse(connection, relay_failure(relay));
    case RELAY_ANSWERED:
        break;
    }
    response = relay_response(relay, filter_header, NULL);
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
        *held = start_relay(connection, url, method);
        return *held ? MHD_YES : refuse(connection, "no relay");
    }
    return *len > 0 ? relay_write(*held, data, len) : finish(connection, *held);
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

static inline int listen_on_free_port(unsigned *out_port)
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

static void set_timeouts(int fd)
{
    struct timeval timeout = {.tv_sec = HANG_S};

    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
}

static int dial(void)
{
    struct sockaddr_in at = {.sin_family = AF_INET,
                             .sin_port = htons((uint16_t)world.gateway_port),
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    ck_assert_int_eq(connect(fd, (struct sockaddr *)&at, sizeof at), 0);
    set_timeouts(fd);
    return fd;
}

static int accept_one(void)
{
    struct pollfd waiting = {.fd = world.listener, .events = POLLIN};
    int fd;

    ck_assert_int_eq(poll(&waiting, 1, HANG_MS), 1);
    fd = accept(world.listener, NULL, NULL);
    ck_assert_int_ge(fd, 0);
    set_timeouts(fd);
    return fd;
}

static void send_text(int fd, const char *text)
{
    ck_assert_int_eq(send(fd, text, strlen(text), MSG_NOSIGNAL), (ssize_t)strlen(text));
}

/* Read exactly `len` bytes and append a NUL. */
static void receive_exactly(int fd, char *out, size_t len)
{
    size_t got = 0;

    while (got < len) {
        ssize_t n = recv(fd, out + got, len - got, 0);

        ck_assert_msg(n > 0, "after %zu bytes: %zd %s", got, n, strerror(errno));
        got += (size_t)n;
    }
    out[len] = '\0';
}

/* Read HTTP headers, up to the empty line. */
static void receive_head(int fd, char out[HEAD_CHARS])
{
    size_t len = 0;

    do {
        ck_assert_uint_lt(len, HEAD_CHARS - 1);
        receive_exactly(fd, out + len, 1);
        len++;
    } while (len < 4 || strcmp(out + len - 4, "\r\n\r\n") != 0);
}

/* Return whether the peer has closed the connection, or closes it soon. */
static bool is_ended(int fd)
{
    char piece[65536];
    ssize_t n;

    while ((n = recv(fd, piece, sizeof piece, 0)) > 0)
        ;
    return n == 0 || errno == ECONNRESET;
}

/* ---- setup and teardown */

static void open_world(unsigned silence_ms, unsigned idle_s)
{
    const struct upstream_config config = {.name = "test", .silence_ms = silence_ms};

    world.listener = listen_on_free_port(&world.port);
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
