#include "server/worker/network/names/name_port.h"

#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "server/base/err.h"
#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/system/log.h"
#include "server/worker/network/names/dns_socket.h"
#include "server/worker/network/network_namespace.h"
#include "storage/files/file.h"

enum {
    QUERY_BYTES = 1232,     /* No query with a name and options is longer. */
    QUERIES_PER_BATCH = 16, /* Queries read from one socket before other sockets are served. */
    CHARGED_BYTES = 1024,   /* Each this many bytes of an answer count as one more query. */
    SECOND_MS = 1000,
    IDLE_MS = 15000, /* Longer than any request waits. */
};

struct name_port {
    struct name_port_config config;
    uv_poll_t udp, tcp;
    uv_timer_t timer; /* Runs every second while there are connections or the port is paused. */
    int udp_fd, tcp_fd, open_handles;
    struct list requests, clients;
    size_t request_count, client_count;
    uint64_t second_ms; /* When the current second started. */
    size_t charged;     /* Queries counted in the current second. */
    bool is_paused;
    struct log_quota limited;
};

/* A TCP connection. */
struct client {
    struct list link;
    struct name_port *port;
    struct dns_socket *socket;
    uint64_t last_query_ms;
    size_t request_count;
    bool has_ended;
};

struct request {
    struct name_request base;
    struct list link;
    struct name_port *port;
    struct client *client; /* NULL if the request came over UDP, from the address `from`. */
    struct sockaddr_in from;
};

static void tick(uv_timer_t *timer);
static void update_polling(struct name_port *port);

/* ---- limits */

static void log_limited(struct name_port *port, const char *limit)
{
    uint64_t suppressed;

    if (log_quota_admits(&port->limited, uv_now(port->timer.loop), &suppressed))
        log_warning("names.limited task=%s limit=%s unsaid=%" PRIu64, port->config.task_id, limit,
                    suppressed);
}

/* Count a query, and return false if the current second's quota is used up. The sockets are then
 * not read until that second ends, so a flood costs nothing. */
static bool charge(struct name_port *port)
{
    uint64_t now_ms = uv_now(port->timer.loop);

    if (now_ms - port->second_ms >= SECOND_MS) {
        port->second_ms = now_ms;
        port->charged = 0;
    }
    if (port->charged++ < PORT_QUERIES_PER_S)
        return true;
    if (!port->is_paused)
        log_limited(port, "rate");
    port->is_paused = true;
    update_polling(port);
    must_succeed(uv_timer_start(&port->timer, tick, port->second_ms + SECOND_MS - now_ms, 0));
    return false;
}

/* ---- requests */

static void request_free(struct request *request)
{
    list_remove(&request->link);
    request->port->request_count--;
    if (request->client)
        request->client->request_count--;
    free(request);
}

static void request_cancel(struct request *request)
{
    request->base.cancel(request->base.work);
    request_free(request);
}

/* A datagram that the kernel does not accept at once is dropped, as it could be anywhere. */
static void send_answer(struct name_request *base, struct bytes message)
{
    struct request *request = list_entry(base, struct request, base);
    struct name_port *port = request->port;

    port->charged += base->read_bytes / CHARGED_BYTES;
    if (!request->client)
        (void)sendto(port->udp_fd, message.base, message.len, 0, (struct sockaddr *)&request->from,
                     sizeof request->from);
    else if (!dns_socket_send(request->client->socket, message))
        request->client->has_ended = true;
    request_free(request);
}

/* A new request displaces the oldest, so that requests for a silent server do not block others. */
static void handle_query(struct name_port *port, struct client *client,
                         const struct sockaddr_in *from, struct bytes message)
{
    struct request *request;
    struct dns_query query;
    int r = dns_query_parse(message, &query);

    if (r == DNS_QUERY_NONE)
        return;
    query.view[0] = '\0'; /* A task cannot choose its view. */
    if (port->request_count == PORT_REQUESTS) {
        log_limited(port, "waiting");
        request_cancel(list_entry(port->requests.next, struct request, link));
    }
    request = mem_new(struct request);
    request->base = (struct name_request){.query = query,
                                          .is_tcp = client,
                                          .task_id = port->config.task_id,
                                          .vpc_id = port->config.vpc_id,
                                          .cluster = port->config.cluster,
                                          .search_domain = port->config.search_domain,
                                          .attachment = port->config.attachment,
                                          .client_id = port->config.client_id,
                                          .answer = send_answer};
    request->port = port;
    request->client = client;
    list_append(&port->requests, &request->link);
    port->request_count++;
    if (client)
        client->request_count++;
    else
        request->from = *from;
    if (r != 0 || message.len > QUERY_BYTES)
        name_request_fail(&request->base, query.opcode ? DNS_NOTIMP : DNS_FORMERR);
    else
        port->config.on_query(port->config.context, &request->base, message);
}

static void on_datagrams(uv_poll_t *poll, int status, int events)
{
    struct name_port *port = poll->data;
    uint8_t message[QUERY_BYTES + 1];

    (void)status, (void)events;
    for (int i = 0; i < QUERIES_PER_BATCH && !port->is_paused; i++) {
        struct sockaddr_in from;
        socklen_t from_len = sizeof from;
        ssize_t len =
            recvfrom(port->udp_fd, message, sizeof message, 0, (struct sockaddr *)&from, &from_len);

        if (len < 0)
            return;
        /* This query has already been read, so it is served even if it is the last. */
        (void)charge(port);
        handle_query(port, NULL, &from, (struct bytes){message, (size_t)len});
    }
}

/* ---- connections */

static void client_close(struct client *client)
{
    list_each (link, &client->port->requests)
        if (list_entry(link, struct request, link)->client == client)
            request_cancel(list_entry(link, struct request, link));
    dns_socket_close(client->socket);
    list_remove(&client->link);
    client->port->client_count--;
    free(client);
}

static void on_client_query(void *context, struct bytes message)
{
    struct client *client = context;

    client->last_query_ms = uv_now(client->port->timer.loop);
    if (charge(client->port) && !client->has_ended)
        handle_query(client->port, client, NULL, message);
    else
        client_close(client);
}

/* The client may have closed only its own direction, and still be waiting for answers. */
static void on_client_ended(void *context)
{
    struct client *client = context;

    client->has_ended = true;
    if (client->request_count == 0)
        client_close(client);
}

static void on_connection(uv_poll_t *poll, int status, int events)
{
    struct name_port *port = poll->data;
    struct client *client;
    int fd = charge(port) ? accept4(port->tcp_fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC) : -1;

    (void)status, (void)events;
    if (fd < 0)
        return;
    if (port->client_count == PORT_CONNECTIONS) {
        log_limited(port, "connections");
        client_close(list_entry(port->clients.next, struct client, link));
    }
    client = mem_new(struct client);
    client->port = port;
    client->last_query_ms = uv_now(poll->loop);
    client->socket = dns_socket_open(
        poll->loop, fd, true, &(struct dns_socket_owner){on_client_query, on_client_ended, client});
    list_append(&port->clients, &client->link);
    port->client_count++;
    if (!uv_is_active((uv_handle_t *)&port->timer))
        must_succeed(uv_timer_start(&port->timer, tick, SECOND_MS, 0));
}

static void update_polling(struct name_port *port)
{
    int events = port->is_paused ? 0 : UV_READABLE;

    must_succeed(uv_poll_start(&port->udp, events, on_datagrams));
    must_succeed(uv_poll_start(&port->tcp, events, on_connection));
}

static void tick(uv_timer_t *timer)
{
    struct name_port *port = timer->data;

    port->is_paused = false;
    update_polling(port);
    list_each (link, &port->clients) {
        struct client *client = list_entry(link, struct client, link);

        if (uv_now(timer->loop) - client->last_query_ms > IDLE_MS ||
            (client->has_ended && client->request_count == 0))
            client_close(client);
    }
    if (port->client_count > 0)
        must_succeed(uv_timer_start(timer, tick, SECOND_MS, 0));
}

/* ---- lifecycle */

/* Bound to the loopback device, so that neighbours on the bridge cannot reach it. */
static int open_socket(int type, int *out)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons(NETNS_DNS_PORT)};
    const int yes = 1;

    must_do(inet_pton(AF_INET, NETNS_METADATA_ADDRESS, &at.sin_addr) == 1);
    *out = socket(AF_INET, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (*out < 0 || setsockopt(*out, SOL_SOCKET, SO_REUSEPORT, &yes, sizeof yes) < 0 ||
        setsockopt(*out, SOL_SOCKET, SO_BINDTODEVICE, "lo", sizeof "lo") < 0 ||
        bind(*out, (struct sockaddr *)&at, sizeof at) < 0 ||
        (type == SOCK_STREAM && listen(*out, PORT_CONNECTIONS) < 0))
        return err_new(-errno);
    return 0;
}

static int open_sockets(void *context)
{
    struct name_port *port = context;
    int r = open_socket(SOCK_DGRAM, &port->udp_fd);

    return err_up(r < 0 ? r : open_socket(SOCK_STREAM, &port->tcp_fd));
}

static void port_free(struct name_port *port)
{
    file_close(port->udp_fd);
    file_close(port->tcp_fd);
    free(port);
}

int name_port_open(uv_loop_t *loop, const struct name_port_config *config, struct name_port **out)
{
    struct name_port *port = mem_new(struct name_port);
    int r;

    port->udp_fd = port->tcp_fd = -1;
    r = netns_run(config->netns_path, open_sockets, port);
    if (r < 0) {
        port_free(port);
        return err_up(r);
    }
    port->config = *config;
    list_init(&port->requests);
    list_init(&port->clients);
    must_succeed(uv_poll_init(loop, &port->udp, port->udp_fd));
    must_succeed(uv_poll_init(loop, &port->tcp, port->tcp_fd));
    must_succeed(uv_timer_init(loop, &port->timer));
    port->udp.data = port->tcp.data = port->timer.data = port;
    port->open_handles = 3;
    update_polling(port);
    *out = port;
    return 0;
}

static void on_handle_closed(uv_handle_t *handle)
{
    struct name_port *port = handle->data;

    if (--port->open_handles == 0)
        port_free(port);
}

void name_port_close(struct name_port *port)
{
    list_each (link, &port->clients)
        client_close(list_entry(link, struct client, link));
    list_each (link, &port->requests)
        request_cancel(list_entry(link, struct request, link));
    uv_close((uv_handle_t *)&port->udp, on_handle_closed);
    uv_close((uv_handle_t *)&port->tcp, on_handle_closed);
    uv_close((uv_handle_t *)&port->timer, on_handle_closed);
}
