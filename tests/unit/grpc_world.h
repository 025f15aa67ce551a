/*
 * A gRPC client and a server on one loop, with the outcomes of their calls.
 */
#pragma once

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/must.h"
#include "server/net/address.h"
#include "server/net/grpc/grpc_client.h"
#include "server/net/stream.h"
#include "tests/interop/grpc_echo.h"
#include "tests/unit/cases.h"
#include "tests/unit/loop.h"
#include "tests/unit/pki.h"

enum { SHORT_MS = 100 };

/* One call and how it ended. */
struct outcome {
    int done;
    enum grpc_status status;
    char text[256];
    struct buffer reply;
    int *inside; /* No callback may run while this is set. */
    struct grpc_client **closes;
};

static struct sockaddr_storage here;
static struct grpc_server *server;
static struct grpc_client *client;
static struct echo echo;
static int server_closed, client_reason, inside;

static inline struct bytes text(const char *s)
{
    return (struct bytes){s, strlen(s)};
}

static inline void on_server_closed(void *context)
{
    (void)context;
    server_closed++;
}

static inline void on_client_closed(void *context, int reason, const char *text)
{
    ck_assert_ptr_nonnull(text);
    ck_assert_ptr_eq(context, &client);
    ck_assert_int_eq(inside, 0);
    ck_assert_int_eq(client_reason, 0);
    client_reason = reason;
}

static inline int try_serve(uint64_t keepalive_ms, unsigned connections_max,
                            struct grpc_server **out)
{
    struct grpc_server_config config = {.listen = &here,
                                        .connections_max = connections_max,
                                        .keepalive_ms = keepalive_ms,
                                        .called = echo_called,
                                        .context = &echo};

    return grpc_server_open(&loop, &config, out);
}

static inline void serve(uint64_t keepalive_ms)
{
    ck_assert_int_eq(address_parse("127.0.0.1:0", &here, NULL), 0);
    ck_assert_int_eq(try_serve(keepalive_ms, 0, &server), 0);
    address_set_port(&here, grpc_server_port(server));
}

static inline void dial(uint64_t keepalive_ms)
{
    struct grpc_client_config config = {.to = here,
                                        .connect_timeout_ms = HANG_MS,
                                        .keepalive_ms = keepalive_ms,
                                        .closed = on_client_closed,
                                        .context = &client};

    ck_assert_int_eq(grpc_client_open(&loop, &config, &client), 0);
}

static inline void hang_up(void)
{
    inside++;
    grpc_client_close(client);
    inside--;
    client = NULL;
}

static inline void stop_serving(void)
{
    grpc_server_close(server, on_server_closed, NULL);
    server = NULL;
}

static inline void set_up(void)
{
    memset(&echo, 0, sizeof echo);
    server_closed = client_reason = inside = 0;
    loop_set_up_alone();
    serve(0);
    dial(0);
}

static inline void tear_down(void)
{
    echo_release(&echo);
    if (client)
        hang_up();
    if (server)
        stop_serving();
    loop_tear_down();
    ck_assert_int_eq(server_closed, 1);
}

static inline void call_done(void *context, enum grpc_status status, const char *why,
                             struct bytes reply)
{
    struct outcome *outcome = context;

    ck_assert_int_eq(inside, 0);
    outcome->done++;
    outcome->status = status;
    snprintf(outcome->text, sizeof outcome->text, "%s", why);
    buffer_append(&outcome->reply, reply.base, reply.len);
    if (outcome->closes && *outcome->closes) {
        grpc_client_close(*outcome->closes);
        *outcome->closes = NULL;
    }
}

static inline void call(const char *path, struct bytes message, uint64_t timeout_ms,
                        struct outcome *outcome)
{
    inside++;
    grpc_client_call(client, path, message, timeout_ms, call_done, outcome);
    inside--;
}

/* Make a call, wait for it, and assert its outcome. */
static inline void expect(const char *path, struct bytes message, enum grpc_status status,
                          const char *why, struct bytes reply)
{
    struct outcome outcome = {0};

    call(path, message, HANG_MS, &outcome);
    loop_until(outcome.done);
    ck_assert_int_eq(outcome.status, status);
    ck_assert_str_eq(outcome.text, why);
    ck_assert_uint_eq(outcome.reply.len, reply.len);
    if (reply.len > 0)
        ck_assert_mem_eq(outcome.reply.base, reply.base, reply.len);
    buffer_fini(&outcome.reply);
}
