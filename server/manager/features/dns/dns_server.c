#include "server/manager/features/dns/dns_server.h"

#include <errno.h>
#include <ldns/ldns.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "server/base/err.h"
#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/manager/features/dns/dns_responder.h"
#include "server/net/address.h"
#include "server/net/floating.h"
#include "server/net/owner.h"
#include "server/net/stream.h"
#include "storage/files/file.h"

enum {
    CONNECTIONS = 256,
    IDLE_MS = 10000,
    SWEEP_MS = 2000,
    LENGTH_BYTES = 2,              /* Length prefix of each TCP message. */
    TURN_BYTES = 64 << 10,         /* Bytes of answers to one client before others are served. */
    TURN_DATAGRAMS = 32,           /* Queries over UDP before others are served. */
    PENDING_BYTES_MAX = 256 << 10, /* Limit for one client's pending queries. */
    LOCAL_BYTES = 65536,
    TRIES = 20, /* Attempts to find a free port. */
};

struct dns_server {
    struct dns_responder *responder;
    struct dns_access *access;
    struct dns_server_config config; /* Without `at`. */
    bool is_at_any;                  /* It listens at all addresses of the machine. */
    bool checks_senders;             /* It is for its owner, and the kernel can tell who sends. */
    uv_thread_t thread;
    uv_loop_t loop;
    uv_async_t stop;
    int udp_fd; /* -1 until `udp` is initialized. */
    uv_poll_t udp;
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

static void answer(struct dns_server *server, const struct sockaddr_storage *peer,
                   struct bytes query, size_t max_bytes, struct buffer *out)
{
    const struct dns_client client = {.access = server->access,
                                      .address = (const struct sockaddr *)peer};

    pause_gate_wait(server->config.pause_gate);
    dns_respond(server->responder, uv_now(&server->loop), query, max_bytes, &client, out);
}

/* ---- UDP */

/* Space for the control message that names a datagram's destination. */
union destination {
    struct cmsghdr header;
    char bytes[CMSG_SPACE(sizeof(struct in6_pktinfo))];
};

/* Turn a query's destination into the answer's source (RFC 2181, section 4.1). The routes choose
 * the interface, unless the address exists only on one link. */
static void reverse(struct cmsghdr *header)
{
    struct in6_pktinfo ipv6;
    struct in_pktinfo ipv4;

    if (header->cmsg_level == IPPROTO_IP) {
        memcpy(&ipv4, CMSG_DATA(header), sizeof ipv4);
        ipv4.ipi_ifindex = 0;
        memcpy(CMSG_DATA(header), &ipv4, sizeof ipv4);
    } else {
        memcpy(&ipv6, CMSG_DATA(header), sizeof ipv6);
        if (!IN6_IS_ADDR_LINKLOCAL(&ipv6.ipi6_addr))
            ipv6.ipi6_ifindex = 0;
        memcpy(CMSG_DATA(header), &ipv6, sizeof ipv6);
    }
}

static bool is_from_owner(const struct dns_server *server, const struct msghdr *message)
{
    const struct cmsghdr *header = CMSG_FIRSTHDR(message);
    struct sockaddr_in own = {.sin_family = AF_INET, .sin_port = htons(server->port)};
    struct in_pktinfo ipv4;

    if (!header || header->cmsg_level != IPPROTO_IP)
        return false;
    memcpy(&ipv4, CMSG_DATA(header), sizeof ipv4);
    own.sin_addr = ipv4.ipi_addr;
    return owner_is_sender(message->msg_name, &own);
}

/* Return false if no query was waiting. An answer that the kernel does not accept immediately is
 * dropped, as UDP allows. */
static bool answer_datagram(struct dns_server *server)
{
    scope(buffer_fini) struct buffer out = {0};
    struct iovec data = {server->received, sizeof server->received};
    union destination control = {.bytes = {0}};
    struct sockaddr_storage peer;
    struct msghdr message = {.msg_name = &peer,
                             .msg_namelen = sizeof peer,
                             .msg_iov = &data,
                             .msg_iovlen = 1,
                             .msg_control = &control,
                             .msg_controllen = sizeof control};
    ssize_t len = recvmsg(server->udp_fd, &message, 0);
    const struct bytes query = {server->received, (size_t)len};

    if (len <= 0)
        return len == 0;
    if (server->checks_senders && !is_from_owner(server, &message))
        dns_answer_header(query, LDNS_RCODE_REFUSED, &out);
    else
        answer(server, &peer, query, DNS_UDP_BYTES, &out);
    data = (struct iovec){out.base, out.len};
    if (message.msg_controllen > 0)
        reverse(&control.header);
    if (out.len > 0)
        (void)sendmsg(server->udp_fd, &message, 0);
    return true;
}

static void on_datagrams(uv_poll_t *poll, int status, int events)
{
    (void)status, (void)events;
    for (int i = 0; i < TURN_DATAGRAMS && answer_datagram(poll->data); i++)
        ;
}

/* Takes ownership of `fd`. */
static void serve_udp(struct dns_server *server, int fd)
{
    server->udp_fd = fd;
    must_succeed(uv_poll_init(&server->loop, &server->udp, fd));
    server->udp.data = server;
    must_succeed(uv_poll_start(&server->udp, UV_READABLE, on_datagrams));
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
        answer(connection->server, stream_peer(connection->stream), query, DNS_TCP_MAX, &out);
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
    if (server->udp_fd >= 0)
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
                                           .is_for_owner = server->config.is_for_owner,
                                           .connections_max = CONNECTIONS,
                                           .accepted = on_accept,
                                           .context = server};

    server->port = address_port(at);
    return err_up(listener_open(&server->loop, &config, &server->listener));
}

static int listen_at(struct dns_server *server, const struct sockaddr_storage *at)
{
    static const int yes = 1;
    bool is_ipv6 = at->ss_family == AF_INET6;
    socklen_t len = is_ipv6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);
    struct sockaddr_storage own = *at;
    int fd = socket(at->ss_family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return err_new(-errno);
    serve_udp(server, fd);
    if (setsockopt(fd, is_ipv6 ? IPPROTO_IPV6 : IPPROTO_IP, is_ipv6 ? IPV6_RECVPKTINFO : IP_PKTINFO,
                   &yes, sizeof yes) < 0 ||
        bind(fd, (const struct sockaddr *)at, len) < 0 ||
        getsockname(fd, (struct sockaddr *)&own, &len) < 0)
        return err_new(-errno);
    return err_up(listen_for_tcp(server, &own, 0));
}

static int listen_at_floating(struct dns_server *server, const struct sockaddr_storage *at)
{
    static const int no = 0;
    int fd, r = floating_listen(at, SOCK_DGRAM, &fd);

    if (r < 0)
        return err_up(r);
    serve_udp(server, fd);
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &no, sizeof no); /* No other socket may share it. */
    r = floating_listen(at, SOCK_STREAM, &fd);
    return err_up(r < 0 ? r : listen_for_tcp(server, at, fd));
}

static void server_free(struct dns_server *server)
{
    must_succeed(uv_loop_close(&server->loop));
    file_close(server->udp_fd);
    dns_responder_free(server->responder);
    dns_access_free(server->access);
    free(server);
}

static int try_to_open(const struct dns_server_config *config, bool is_floating,
                       struct dns_server **out)
{
    struct dns_server *server = mem_new(struct dns_server);
    int r;

    server->responder = dns_responder_new(config->env, config->managers, config->unreachable);
    server->access = dns_access_new(config->managers, config->outsiders);
    server->checks_senders = config->is_for_owner && owner_knows_senders();
    list_init(&server->connections);
    server->config = *config;
    server->config.at = NULL;
    server->udp_fd = -1;
    server->is_at_any = address_is_any(config->at);
    must_succeed(uv_loop_init(&server->loop));
    must_succeed(uv_async_init(&server->loop, &server->stop, on_stop));
    must_succeed(uv_timer_init(&server->loop, &server->sweep));
    server->stop.data = server->sweep.data = server;
    must_succeed(uv_timer_start(&server->sweep, sweep, SWEEP_MS, SWEEP_MS));
    r = is_floating ? listen_at_floating(server, config->at) : listen_at(server, config->at);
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
    int r = try_to_open(config, false, out);

    for (unsigned i = 1; r == -EADDRINUSE && address_port(config->at) == 0 && i < TRIES; i++)
        r = try_to_open(config, false, out);
    return err_up(r);
}

int dns_server_open_floating(const struct dns_server *first, const struct sockaddr_storage *at,
                             struct dns_server **out)
{
    struct dns_server_config config = first->config;

    config.at = at;
    return first->is_at_any ? 0 : err_up(try_to_open(&config, true, out));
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
