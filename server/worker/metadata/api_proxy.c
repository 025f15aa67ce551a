/*
 * The states of a connection:
 *
 *   IDLE ──first byte arrives──> CONNECTING ──a manager sends TUNNEL_ACCEPTED──> tunnel
 *                                    └──no manager does──> REFUSED ──the task closes──> freed
 *
 * Nothing is read from the connection until a manager has accepted it, so any number of managers
 * can be tried.
 */
#include "server/worker/metadata/api_proxy.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "proto/limits/rpc.h"
#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/net/tunnel.h"
#include "server/system/log.h"
#include "storage/files/file.h"

enum {
    HEAD_BYTES = 4096,
    GREETING_MS = 2000, /* Time from the handshake until the manager must have accepted. */
    LINGER_MS = 2000,   /* Time for a refused task to read the error. */
    /* Up to this multiple of the limits, excess connections at least get an error response. */
    OVERFLOW_FACTOR = 2,
};

struct api_proxy {
    uv_loop_t *loop;
    struct manager_link *link;
    const struct manager_list *managers;
    size_t first; /* The manager to try first. */
    struct list clients;
    size_t count;
    struct log_quota refused;
    bool is_closing;
};

struct client {
    struct list link;
    struct api_proxy *proxy;
    unsigned listener_id;
    int fd;           /* -1 once the tunnel owns it. */
    uv_poll_t *watch; /* NULL while `fd` is not being polled. */
    uv_timer_t timer;
    size_t first; /* The manager that was tried first. */
    size_t tried; /* How many managers have been tried. */
    struct stream *stream;
    struct tunnel *tunnel;
};

/* ---- closing */

static void free_if_done(struct api_proxy *proxy)
{
    if (proxy->is_closing && proxy->count == 0)
        free(proxy);
}

static void on_timer_closed(uv_handle_t *timer)
{
    struct client *client = timer->data;
    struct api_proxy *proxy = client->proxy;

    free(client);
    proxy->count--;
    free_if_done(proxy);
}

static void on_watch_closed(uv_handle_t *watch)
{
    free(watch);
}

static void unwatch(struct client *client)
{
    if (client->watch)
        uv_close((uv_handle_t *)steal(client->watch), on_watch_closed);
}

static void close_stream(struct client *client)
{
    if (client->stream)
        stream_close(steal(client->stream), NULL, NULL);
}

static void client_close(struct client *client)
{
    list_remove(&client->link);
    unwatch(client);
    close_stream(client);
    if (client->tunnel)
        tunnel_close(client->tunnel, NULL, NULL);
    file_close(client->fd);
    uv_close((uv_handle_t *)&client->timer, on_timer_closed);
}

static void on_client_timeout(uv_timer_t *timer)
{
    client_close(timer->data);
}

static void on_tunnel_ended(void *context)
{
    client_close(context);
}

/* Call on_readable() when the task has sent something or closed the connection. */
static void watch(struct client *client, uv_poll_cb on_readable)
{
    uv_poll_t *poll = mem_new(uv_poll_t);

    must_succeed(uv_poll_init(client->proxy->loop, poll, client->fd));
    poll->data = client;
    client->watch = poll;
    must_succeed(uv_poll_start(poll, UV_READABLE, on_readable));
}

/* ---- refusals */

/* Write a 503 whose body tells clients of the API's protocols the reason. Without a body they only
 * see the status. */
static void write_refusal(const char *head, const char *message, struct buffer *out)
{
    scope(buffer_fini) struct buffer body = {0};
    const char *type = "text/xml";

    if (strcasestr(head, "\nX-Amz-Target:")) {
        type = "application/x-amz-json-1.1";
        buffer_append_format(
            &body, "{\"__type\":\"ServiceUnavailableException\",\"message\":\"%s\"}", message);
    } else if (!strcasestr(head, "\nSmithy-Protocol:")) {
        buffer_append_format(&body,
                             "<ErrorResponse><Error><Type>Receiver</Type><Code>ServiceUnavailable"
                             "</Code><Message>%s</Message></Error></ErrorResponse>",
                             message);
    }
    buffer_append_format(out,
                         "HTTP/1.1 503 Service Unavailable\r\nContent-Type: %s\r\n"
                         "Content-Length: %zu\r\nConnection: close\r\n\r\n%s",
                         type, body.len, buffer_text(&body));
}

/* Discard input: closing a connection with unread bytes could destroy the response. */
static void drain(uv_poll_t *poll, int status, int events)
{
    struct client *client = poll->data;
    char discarded[HEAD_BYTES];
    ssize_t n = recv(client->fd, discarded, sizeof discarded, MSG_DONTWAIT);

    (void)status, (void)events;
    if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR))
        client_close(client);
}

static void refuse(struct client *client, const char *message)
{
    scope(buffer_fini) struct buffer response = {0};
    char head[HEAD_BYTES + 1];
    ssize_t n = recv(client->fd, head, HEAD_BYTES, MSG_DONTWAIT);

    head[n > 0 ? n : 0] = '\0';
    write_refusal(head, message, &response);
    (void)send(client->fd, response.base, response.len, MSG_DONTWAIT | MSG_NOSIGNAL);
    shutdown(client->fd, SHUT_WR);
    unwatch(client);
    watch(client, drain);
    uv_timer_start(&client->timer, on_client_timeout, LINGER_MS, 0);
}

/* ---- managers */

static void connect_next(struct client *client);

static void on_manager_greeting(void *context, struct bytes bytes)
{
    struct client *client = context;
    struct api_proxy *proxy = client->proxy;
    struct tunnel_config config = {
        .idle_ms = LIMIT_TUNNEL_IDLE_S * 1000, .ended = on_tunnel_ended, .context = client};

    if (bytes.len != 1 || *(const uint8_t *)bytes.base != TUNNEL_ACCEPTED) {
        close_stream(client);
        connect_next(client);
        return;
    }
    proxy->first = client->first + client->tried - 1;
    uv_timer_stop(&client->timer);
    config.fd = client->fd;
    config.stream = steal(client->stream);
    client->fd = -1;
    if (tunnel_open(proxy->loop, &config, &client->tunnel) < 0)
        client_close(client);
}

static void on_manager_closed(void *context, int reason)
{
    struct client *client = context;
    uint64_t suppressed;

    if (log_quota_admits(&client->proxy->refused, uv_now(client->proxy->loop), &suppressed))
        log_warning("api.untaken error=\"%s\" unsaid=%llu", stream_error(client->stream, reason),
                    (unsigned long long)suppressed);
    close_stream(client);
    connect_next(client);
}

static void on_manager_timeout(uv_timer_t *timer)
{
    on_manager_closed(timer->data, -ETIMEDOUT);
}

static void on_manager_opened(void *context)
{
    struct client *client = context;

    uv_timer_start(&client->timer, on_manager_timeout, GREETING_MS, 0);
}

/* Connect to the next manager that has not been tried, if any. */
static void connect_next(struct client *client)
{
    const struct stream_owner owner = {.opened = on_manager_opened,
                                       .received = on_manager_greeting,
                                       .ended = on_manager_closed,
                                       .context = client};
    const struct api_proxy *proxy = client->proxy;
    size_t count = proxy->managers ? proxy->managers->count : 0;

    uv_timer_stop(&client->timer);
    while (client->tried < count) {
        const struct manager_list_entry *manager =
            &proxy->managers->entries[(client->first + client->tried++) % count];

        if (manager_link_grpc_stream(proxy->link, manager->text, TLS_API, &owner,
                                     &client->stream) == 0)
            return;
    }
    refuse(client, "No manager currently accepts this call from a task.");
}

static void on_first_byte(uv_poll_t *poll, int status, int events)
{
    struct client *client = poll->data;

    (void)status, (void)events;
    unwatch(client);
    client->first = client->proxy->first;
    connect_next(client);
}

/* ---- clients */

static size_t count_for_listener(const struct api_proxy *proxy, unsigned listener_id)
{
    size_t count = 0;

    list_each (link, &proxy->clients)
        count += list_entry(link, struct client, link)->listener_id == listener_id;
    return count;
}

static void on_excess_client(uv_poll_t *poll, int status, int events)
{
    (void)status, (void)events;
    refuse(poll->data,
           "This task has too many connections to the API: reuse one connection for many calls.");
}

void api_proxy_accept(struct api_proxy *proxy, unsigned listener_id, int fd)
{
    size_t count = count_for_listener(proxy, listener_id);
    bool is_within_limits = proxy->count < LIMIT_WORKER_TUNNELS && count < LIMIT_TASK_TUNNELS;
    struct client *client;

    if (proxy->count >= OVERFLOW_FACTOR * LIMIT_WORKER_TUNNELS ||
        count >= OVERFLOW_FACTOR * LIMIT_TASK_TUNNELS) {
        file_close(fd);
        return;
    }
    client = mem_new(struct client);
    client->proxy = proxy;
    client->listener_id = listener_id;
    client->fd = fd;
    must_succeed(uv_timer_init(proxy->loop, &client->timer));
    client->timer.data = client;
    list_append(&proxy->clients, &client->link);
    proxy->count++;
    watch(client, is_within_limits ? on_first_byte : on_excess_client);
    uv_timer_start(&client->timer, on_client_timeout, LIMIT_TUNNEL_IDLE_S * 1000, 0);
}

/* ---- lifecycle */

struct api_proxy *api_proxy_new(uv_loop_t *loop)
{
    struct api_proxy *proxy = mem_new(struct api_proxy);

    proxy->loop = loop;
    list_init(&proxy->clients);
    return proxy;
}

void api_proxy_use(struct api_proxy *proxy, struct manager_link *link,
                   const struct manager_list *managers)
{
    proxy->link = link;
    proxy->managers = managers;
}

void api_proxy_close(struct api_proxy *proxy)
{
    if (!proxy)
        return;
    proxy->is_closing = true;
    list_each (link, &proxy->clients)
        client_close(list_entry(link, struct client, link));
    free_if_done(proxy);
}
