#include <stdlib.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/net/address.h"
#include "server/net/handshake_queue.h"
#include "server/net/occupancy.h"
#include "server/net/stream.h"
#include "server/net/tcp.h"
#include "server/system/log.h"

struct listener {
    struct listener_config config;
    uv_tcp_t tcp;
    struct handshake_queue handshakes;
    struct occupancy occupancy;
    unsigned accepted; /* Streams that have not been freed yet; they point to the listener. */
    bool is_closed;
    struct log_quota full_warnings;
    void (*closed)(void *context);
    void *closed_context;
};

static void listener_release(struct listener *listener)
{
    if (listener->is_closed && listener->accepted == 0)
        free(listener);
}

static void on_stream_freed(void *context)
{
    struct listener *listener = context;

    must(listener->accepted > 0);
    listener->accepted--;
    listener_release(listener);
}

static void admit(struct listener *listener, struct stream *stream)
{
    const bool is_full = listener->accepted++ >= listener->config.connections_max;
    char peer[ADDRESS_TEXT];
    uint64_t suppressed;

    if (is_full &&
        log_quota_admits(&listener->full_warnings, uv_now(listener->tcp.loop), &suppressed))
        log_warning("net.full port=%u connections=%u peer=%s unsaid=%llu", listener_port(listener),
                    listener->config.connections_max, address_format(stream_peer(stream), peer),
                    (unsigned long long)suppressed);
    if (stream_occupy(stream, &listener->occupancy, is_full))
        listener->config.accepted(listener->config.context, stream);
    else
        stream_close(stream, NULL, NULL);
}

static void on_connection(uv_stream_t *tcp, int status)
{
    struct listener *listener = tcp->data;
    struct stream *stream = NULL;
    int r = status < 0 ? status
                       : stream_accept(&listener->tcp, &listener->config, &listener->handshakes,
                                       on_stream_freed, listener, &stream);

    if (r < 0) {
        log_warning("net.accept_failed port=%u error=\"%s\"", listener_port(listener),
                    uv_strerror(r));
        return;
    }
    if (listener->config.on_backlog &&
        tcp_accept_queue_length(&listener->tcp) > HANDSHAKES_PER_ITERATION)
        listener->config.on_backlog(listener->config.context);
    admit(listener, stream);
}

static void on_listener_closed(uv_handle_t *handle)
{
    struct listener *listener = handle->data;
    void (*closed)(void *context) = listener->closed;
    void *context = listener->closed_context;

    listener->is_closed = true;
    listener_release(listener);
    if (closed)
        closed(context);
}

static void close_queue(uv_handle_t *tcp)
{
    struct listener *listener = tcp->data;

    listener->handshakes.idle.data = listener;
    uv_close((uv_handle_t *)&listener->handshakes.idle, on_listener_closed);
}

static int bind_or_adopt(struct listener *listener, const struct listener_config *config)
{
    int r;

    if (!config->socket)
        return uv_tcp_bind(&listener->tcp, (const struct sockaddr *)config->at, 0);
    r = uv_tcp_open(&listener->tcp, config->socket);
    if (r < 0)
        close(config->socket);
    return r;
}

int listener_open(uv_loop_t *loop, const struct listener_config *config, struct listener **out)
{
    struct listener *listener = mem_new(struct listener);
    int r = uv_tcp_init(loop, &listener->tcp);

    must(config->accepted);
    must(config->connections_max > 0);
    if (r < 0) {
        if (config->socket)
            close(config->socket);
        free(listener);
        return err_new(r);
    }
    listener->config = *config;
    listener->config.at = NULL; /* Borrowed during this call only. */
    listener->tcp.data = listener;
    handshake_queue_init(&listener->handshakes, loop);
    occupancy_init(&listener->occupancy);
    r = bind_or_adopt(listener, config);
    if (r == 0)
        r = uv_listen((uv_stream_t *)&listener->tcp, SOMAXCONN, on_connection);
    if (r < 0) {
        listener_close(listener, NULL, NULL);
        return err_new(r);
    }
    *out = listener;
    return 0;
}

void listener_close(struct listener *listener, void (*closed)(void *context), void *context)
{
    listener->closed = closed;
    listener->closed_context = context;
    uv_close((uv_handle_t *)&listener->tcp, close_queue);
}

uint16_t listener_port(const struct listener *listener)
{
    struct sockaddr_storage bound;
    int len = sizeof bound;

    must_do(uv_tcp_getsockname(&listener->tcp, (struct sockaddr *)&bound, &len) == 0);
    return address_port(&bound);
}
