#include "server/net/grpc/grpc_server.h"

#include <errno.h>
#include <stdlib.h>

#include "proto/limits/rpc.h"
#include "server/base/err.h"
#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/net/address.h"
#include "server/net/grpc/grpc_session.h"
#include "server/net/grpc/http2_link.h"
#include "server/system/log.h"

struct grpc_server {
    struct grpc_server_config config;
    uv_loop_t *loop;
    struct listener *listener;
    struct list connections;
    unsigned open; /* Listener and connections that are not closed yet. */
    bool is_closing;
    struct log_quota refused; /* For logging refused clients. */
    void (*closed)(void *context);
    void *closed_context;
};

struct connection {
    struct list link;
    struct grpc_server *server;
    struct grpc_session *session;
    struct http2_link *io;
    struct sockaddr_storage peer;
    uint64_t accepted_ms;
    bool is_closing;
};

static void part_closed(struct grpc_server *server)
{
    void (*closed)(void *context) = server->closed;
    void *context = server->closed_context;

    if (--server->open > 0)
        return;
    must(server->is_closing);
    free(server);
    if (closed)
        closed(context);
}

static void connection_closed(void *context)
{
    struct connection *connection = context;
    struct grpc_server *server = connection->server;

    list_remove(&connection->link);
    grpc_session_free(connection->session);
    free(connection);
    part_closed(server);
}

static void connection_close(struct connection *connection)
{
    if (connection->is_closing)
        return;
    connection->is_closing = true;
    grpc_session_stop(connection->session);
    http2_link_close(connection->io, connection_closed, connection);
}

static void connection_called(void *context, struct grpc_call *call, const char *path,
                              struct bytes message)
{
    struct connection *connection = context;
    const struct grpc_server_config *config = &connection->server->config;

    config->called(config->context, call, path, message);
}

static const struct identity *connection_peer(void *context)
{
    const struct connection *connection = context;

    return http2_link_identity(connection->io);
}

static void connection_answered(void *context)
{
    struct connection *connection = context;

    if (!connection->is_closing)
        http2_link_send(connection->io);
}

/* Return when to close the connection, or UINT64_MAX for never. */
static uint64_t close_deadline(const struct connection *connection)
{
    const struct grpc_server_config *config = &connection->server->config;

    if (!config->tls || http2_link_identity(connection->io))
        return UINT64_MAX;
    return connection->accepted_ms + config->anonymous_ms;
}

static void on_progress(void *context)
{
    struct connection *connection = context;
    uint64_t now_ms = uv_now(connection->server->loop), end_ms = close_deadline(connection);
    uint64_t next_ms = grpc_session_process(connection->session, now_ms);

    if (now_ms >= end_ms)
        connection_close(connection);
    if (connection->is_closing)
        return;
    if (end_ms < next_ms)
        next_ms = end_ms;
    if (http2_has_next(grpc_session_http2(connection->session)))
        http2_link_send(connection->io);
    http2_link_wake(connection->io, next_ms);
}

static void connection_ended(void *context, int reason)
{
    struct connection *connection = context;
    struct grpc_server *server = connection->server;
    const char *error = http2_link_error(connection->io, reason);
    char peer[ADDRESS_TEXT];
    uint64_t suppressed;

    address_format(&connection->peer, peer);
    if (reason != -EPROTO && reason != -EACCES)
        log_debug("rpc.ended peer=%s error=\"%s\"", peer, error);
    else if (log_quota_admits(&server->refused, uv_now(server->loop), &suppressed))
        log_warning("rpc.refused peer=%s reason=\"%s\" unsaid=%llu", peer, error,
                    (unsigned long long)suppressed);
    connection_close(connection);
}

static void on_other_protocol(void *context, struct stream *stream)
{
    struct connection *connection = context;
    const struct grpc_server_config *config = &connection->server->config;

    if (config->tunnelled)
        config->tunnelled(config->context, stream);
    else
        stream_close(stream, NULL, NULL);
    connection_close(connection);
}

static void server_accepted(void *context, struct stream *stream)
{
    struct grpc_server *server = context;
    struct connection *connection = mem_new(struct connection);
    const struct grpc_session_owner session_owner = {.called = connection_called,
                                                     .answered = connection_answered,
                                                     .peer = connection_peer,
                                                     .context = connection};
    struct http2_link_config config = {.keepalive_ms = server->config.keepalive_ms,
                                       .owner = {.on_progress = on_progress,
                                                 .ended = connection_ended,
                                                 .on_other_protocol = on_other_protocol,
                                                 .context = connection}};

    connection->server = server;
    connection->peer = *stream_peer(stream);
    connection->accepted_ms = uv_now(server->loop);
    connection->session = grpc_session_new(&session_owner);
    config.session = grpc_session_http2(connection->session);
    list_append(&server->connections, &connection->link);
    server->open++;
    connection->io = http2_link_accept(server->loop, &config, stream);
}

static void on_backlog(void *context)
{
    const struct grpc_server_config *config = &((struct grpc_server *)context)->config;

    if (config->on_backlog)
        config->on_backlog(config->context);
}

int grpc_server_open(uv_loop_t *loop, const struct grpc_server_config *config,
                     struct grpc_server **out)
{
    struct grpc_server *server = mem_new(struct grpc_server);
    struct listener_config listen = {.at = config->listen,
                                     .socket = config->socket,
                                     .is_for_owner = config->is_for_owner,
                                     .tls = config->tls,
                                     .is_rpc = true,
                                     .connections_max = config->connections_max,
                                     .accepted = server_accepted,
                                     .on_backlog = on_backlog,
                                     .context = server};
    int r;

    must(config->called);
    server->config = *config;
    server->config.listen = NULL; /* Borrowed during this call only. */
    if (config->keepalive_ms == 0)
        server->config.keepalive_ms = GRPC_SERVER_KEEPALIVE_MS;
    if (config->anonymous_ms == 0)
        server->config.anonymous_ms = GRPC_ANONYMOUS_MS;
    if (config->connections_max == 0)
        listen.connections_max = LIMIT_RPC_CONNECTIONS;
    server->loop = loop;
    list_init(&server->connections);
    r = listener_open(loop, &listen, &server->listener);
    if (r < 0) {
        free(server);
        return err_up(r);
    }
    server->open = 1;
    *out = server;
    return 0;
}

static void on_listener_closed(void *context)
{
    part_closed(context);
}

void grpc_server_close(struct grpc_server *server, void (*closed)(void *context), void *context)
{
    must(!server->is_closing);
    server->is_closing = true;
    server->closed = closed;
    server->closed_context = context;
    listener_close(server->listener, on_listener_closed, server);
    list_each (link, &server->connections) {
        struct connection *connection = list_entry(link, struct connection, link);

        if (!connection->is_closing)
            http2_send_goaway(grpc_session_http2(connection->session));
        connection_close(connection);
    }
}

uint16_t grpc_server_port(const struct grpc_server *server)
{
    return listener_port(server->listener);
}
