#include "server/manager/services/dns/dns_server.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "proto/base/err.h"
#include "proto/base/list.h"
#include "proto/base/mem.h"
#include "proto/base/must.h"
#include "server/manager/services/dns/dns_responder.h"
#include "server/net/address.h"
#include "server/net/floating.h"
#include "server/net/stream.h"

enum {
    CONNECTIONS = 256,
    IDLE_MS = 10000,
    SWEEP_MS = 2000,
    LENGTH_BYTES = 2,              /* Length prefix of each TCP message. */
    TURN_BYTES = 64 << 10,         /* Bytes of answers to one client before others are served. */
    PENDING_BYTES_MAX = 256 << 10, /* Limit for one client's pending queries. */
    LOCAL_BYTES = 65536,
    TRIES = 20, /* Attempts to find a free port. */
};

struct dns_server {
    struct dns_responder *responder;
    struct dns_server_config config; /* Without `at`. */
    bool is_at_any;                  /* It listens at all addresses of the machine. */
    uv_thread_t thread;
    uv_loop_t loop;
    uv_async_t stop;
    uv_udp_t udp;
    uv_timer_t sweep;
    struct listener *listener;
    struct list connections;
    uint16_t port;
    char received[LOCAL_BYTES];
};

/* A TCP connection. */
struct tcp_connection {
    struct list link;
    struct dns_server *server;
    struct stream *stream;
    struct buffer received;
    uint64_t active_ms;
    bool is_full; /* The client must read answers before more of its queries are handled. */
};

static void answer(struct dns_server *server, struct bytes query, size_t max_bytes,
                   struct buffer *out)
{
    pause_gate_wait(server->config.pause_gate);
    dns_respond(server->responder, uv_now(&server->loop), query, max_bytes, false, out);
}

/* ---- UDP */

static void on_alloc(uv_handle_t *handle, size_t wanted, uv_buf_t *out)
{
    struct dns_server *server = handle->data;

    (void)wanted;
    *out = uv_buf_init(server->received, sizeof server->received);
}

/* An answer that the kernel does not accept immediately is dropped, as UDP allows. */
static void on_datagram(uv_udp_t *udp, ssize_t len, const uv_buf_t *from,
                        const struct sockaddr *peer, unsigned flags)
{
    struct dns_server *server = udp->data;
    scope(buffer_fini) struct buffer out = {0};
    uv_buf_t sent;

    if (len <= 0 || !peer || flags & UV_UDP_PARTIAL)
        return;
    answer(server, (struct bytes){from->base, (size_t)len}, DNS_UDP_BYTES, &out);
    sent = uv_buf_init((char *)out.base, (unsigned)out.len);
    if (out.len > 0)
        (void)uv_udp_try_send(udp, &sent, 1, peer);
}

/* ---- TCP */

static void close_connection(struct tcp_connection *connection)
{
    stream_close(connection->stream, NULL, NULL);
    list_remove(&connection->link);
    buffer_fini(&connection->received);
    free(connection);
}

/* Get the query at offset `at` of the received data. Returns whether it is complete. */
static bool next_query(struct tcp_connection *connection, size_t at, struct bytes *out)
{
    const uint8_t *base = connection->received.base + at;
    size_t left = connection->received.len - at;

    size_t len = left < LENGTH_BYTES ? 0 : (size_t)(base[0] << 8 | base[1]);

    *out = (struct bytes){base + LENGTH_BYTES, len};
    return left >= LENGTH_BYTES + len;
}

/* Fill in an answer's length prefix, or remove the prefix if there is no answer. */
static void put_length(struct buffer *out, size_t start)
{
    size_t len = out->len - start - LENGTH_BYTES;

    out->base[start] = (uint8_t)(len >> 8);
    out->base[start + 1] = (uint8_t)len;
    if (len == 0)
        out->len = start;
}

/* Answer up to TURN_BYTES, and the rest once that has been sent. So a client that sends queries
 * without reading uses bounded memory and does not delay others. */
static void answer_some(struct tcp_connection *connection)
{
    struct buffer out = {0};
    struct bytes query;
    size_t at = 0;

    connection->active_ms = uv_now(&connection->server->loop);
    while (out.len < TURN_BYTES && next_query(connection, at, &query)) {
        size_t start = out.len;

        memset(buffer_extend(&out, LENGTH_BYTES), 0, LENGTH_BYTES);
        answer(connection->server, query, DNS_TCP_MAX, &out);
        put_length(&out, start);
        at += LENGTH_BYTES + query.len;
    }
    buffer_consume(&connection->received, at);
    connection->is_full = next_query(connection, 0, &query);
    if (connection->is_full)
        stream_request_writable(connection->stream);
    if (stream_write_buffer(connection->stream, &out) < 0)
        close_connection(connection);
}

static void received(void *context, struct bytes bytes)
{
    struct tcp_connection *connection = context;

    buffer_append(&connection->received, bytes.base, bytes.len);
    if (!connection->is_full)
        answer_some(connection);
    else if (connection->received.len > PENDING_BYTES_MAX)
        close_connection(connection);
}

static void on_writable(void *context)
{
    answer_some(context);
}

static void on_ended(void *context, int reason)
{
    (void)reason;
    close_connection(context);
}

static void on_accept(void *context, struct stream *stream)
{
    struct dns_server *server = context;
    struct tcp_connection *connection = mem_new(struct tcp_connection);

    connection->server = server;
    connection->stream = stream;
    connection->active_ms = uv_now(&server->loop);
    list_append(&server->connections, &connection->link);
    stream_own(stream, &(struct stream_owner){.received = received,
                                              .writable = on_writable,
                                              .ended = on_ended,
                                              .context = connection});
}

static void sweep(uv_timer_t *timer)
{
    struct dns_server *server = timer->data;

    list_each (link, &server->connections) {
        struct tcp_connection *connection = list_entry(link, struct tcp_connection, link);

        if (uv_now(&server->loop) > connection->active_ms + IDLE_MS)
            close_connection(connection);
    }
}

/* ---- lifecycle */

static void on_stop(uv_async_t *stop)
{
    struct dns_server *server = stop->data;

    list_each (link, &server->connections)
        close_connection(list_entry(link, struct tcp_connection, link));
    if (server->listener)
        listener_close(server->listener, NULL, NULL);
    uv_close((uv_handle_t *)&server->udp, NULL);
    uv_close((uv_handle_t *)&server->sweep, NULL);
    uv_close((uv_handle_t *)&server->stop, NULL);
}

static void run(void *context)
{
    struct dns_server *server = context;

    uv_run(&server->loop, UV_RUN_DEFAULT);
}

/* `socket` is as in listener_config. */
static int listen_for_tcp(struct dns_server *server, const struct sockaddr_storage *at, int socket)
{
    const struct listener_config config = {.at = at,
                                           .socket = socket,
                                           .connections_max = CONNECTIONS,
                                           .accepted = on_accept,
                                           .context = server};

    server->port = address_port(at);
    return err_up(listener_open(&server->loop, &config, &server->listener));
}

static int listen_at(struct dns_server *server, const struct sockaddr_storage *at)
{
    struct sockaddr_storage own = *at;
    int len = sizeof own;
    int r = uv_udp_bind(&server->udp, (const struct sockaddr *)at, 0);

    if (r == 0)
        r = uv_udp_getsockname(&server->udp, (struct sockaddr *)&own, &len);
    if (r == 0)
        r = uv_udp_recv_start(&server->udp, on_alloc, on_datagram);
    return r < 0 ? err_new(r) : err_up(listen_for_tcp(server, &own, 0));
}

static void share_udp_port(const struct dns_server *server, int shares)
{
    int fd;

    if (uv_fileno((const uv_handle_t *)&server->udp, &fd) == 0)
        setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &shares, sizeof shares);
}

/* A server at all addresses already gets the queries, but would answer those over UDP from the
 * machine's own address. So it shares its port for a moment. */
static int listen_on_same_port(struct dns_server *server, const struct dns_server *first,
                               const struct sockaddr_storage *at)
{
    int fd, r;

    share_udp_port(first, first->is_at_any);
    r = floating_listen(at, SOCK_DGRAM, &fd);
    share_udp_port(first, false);
    if (r < 0)
        return err_up(r);
    must_succeed(uv_udp_open(&server->udp, fd));
    share_udp_port(server, false);
    r = uv_udp_recv_start(&server->udp, on_alloc, on_datagram);
    if (r < 0 || first->is_at_any)
        return r < 0 ? err_new(r) : 0;
    r = floating_listen(at, SOCK_STREAM, &fd);
    return err_up(r < 0 ? r : listen_for_tcp(server, at, fd));
}

static void server_free(struct dns_server *server)
{
    must_succeed(uv_loop_close(&server->loop));
    dns_responder_free(server->responder);
    free(server);
}

/* `first` is NULL except for a floating address. */
static int try_to_open(const struct dns_server_config *config, const struct dns_server *first,
                       struct dns_server **out)
{
    struct dns_server *server = mem_new(struct dns_server);
    int r;

    server->responder = dns_responder_new(config->env, config->managers, config->unreachable);
    list_init(&server->connections);
    server->config = *config;
    server->config.at = NULL;
    server->is_at_any = address_is_any(config->at);
    must_succeed(uv_loop_init(&server->loop));
    must_succeed(uv_async_init(&server->loop, &server->stop, on_stop));
    must_succeed(uv_udp_init(&server->loop, &server->udp));
    must_succeed(uv_timer_init(&server->loop, &server->sweep));
    server->stop.data = server->udp.data = server->sweep.data = server;
    must_succeed(uv_timer_start(&server->sweep, sweep, SWEEP_MS, SWEEP_MS));
    r = first ? listen_on_same_port(server, first, config->at) : listen_at(server, config->at);
    if (r == 0)
        r = uv_thread_create(&server->thread, run, server);
    if (r < 0) {
        on_stop(&server->stop);
        run(server);
        server_free(server);
        return err_up(r);
    }
    *out = server;
    return 0;
}

/* A port that the kernel chooses for UDP may be in use for TCP; in that case, try another. */
int dns_server_open(const struct dns_server_config *config, struct dns_server **out)
{
    int r = try_to_open(config, NULL, out);

    for (unsigned i = 1; r == -EADDRINUSE && address_port(config->at) == 0 && i < TRIES; i++)
        r = try_to_open(config, NULL, out);
    return err_up(r);
}

int dns_server_open_floating(const struct dns_server *first, const struct sockaddr_storage *at,
                             struct dns_server **out)
{
    struct dns_server_config config = first->config;

    config.at = at;
    return err_up(try_to_open(&config, first, out));
}

uint16_t dns_server_port(const struct dns_server *server)
{
    return server->port;
}

void dns_server_close(struct dns_server *server)
{
    if (!server)
        return;
    must_succeed(uv_async_send(&server->stop));
    must_succeed(uv_thread_join(&server->thread));
    server_free(server);
}
