#include "server/worker/volumes/jobs/move/link.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

#include "server/base/mem.h"
#include "server/net/address.h"
#include "server/net/tcp.h"
#include "server/net/tls/tls.h"
#include "server/system/clock.h"
#include "storage/files/file.h"

enum {
    CHUNK_BYTES = 256 << 10,
    CONNECT_MS = 5000,
    HANG_UP_MS = 5000,
    DEAD_S = 30,
    BACKLOG = 128,
};

struct link {
    const Volume__Order *order; /* May be NULL. */
    struct sockaddr_storage own, peer;
    struct tls_identity *identity; /* NULL without TLS. */
    int listener;

    /* The current connection. */
    int fd;
    struct sockaddr_storage from; /* If it was accepted. */
    struct tls *tls;
    struct buffer to_send, received;
    bool has_ended; /* Nothing more will be received. */
    uint8_t chunk[CHUNK_BYTES];
};

/* ---- lifecycle */

static char *parse_host(const char *host, struct sockaddr_storage *out)
{
    scope(text_free) char *text = mem_format(strchr(host, ':') ? "[%s]:0" : "%s:0", host);
    char problem[ADDRESS_PROBLEM];

    return address_parse(text, out, problem) < 0 ? mem_string(problem) : NULL;
}

/* If either worker has a key, nothing is sent or accepted without TLS. */
static char *load_identity(const Volume__StepStart *start, struct tls_identity **out)
{
    const Supervise__Credentials *own = start->credentials;
    bool peer_has_key = start->order ? *start->order->peer_key != '\0' : own != NULL;
    struct tls_files files;

    if (!own && !peer_has_key)
        return NULL;
    if (!own || !peer_has_key)
        return mem_string("only one of the two workers has a certificate");
    files = (struct tls_files){{own->authority.data, own->authority.len},
                               {own->certificate.data, own->certificate.len},
                               {own->key.data, own->key.len}};
    return tls_identity_new(&files, out) != 0 ? mem_string("its certificate is damaged") : NULL;
}

char *link_new(const Volume__StepStart *start, struct link **out)
{
    scope(link_free) struct link *link = mem_new(struct link);
    char *problem = parse_host(start->address, &link->own);

    link->order = start->order;
    link->listener = link->fd = -1;
    if (!problem && start->order)
        problem = parse_host(start->order->peer_address, &link->peer);
    if (!problem)
        problem = load_identity(start, &link->identity);
    if (!problem)
        *out = steal(link);
    return problem;
}

static void disconnect(struct link *link)
{
    file_close(link->fd);
    link->fd = -1;
    tls_free(steal(link->tls));
    buffer_clear(&link->to_send);
    buffer_clear(&link->received);
    link->has_ended = false;
}

void link_free(struct link *link)
{
    if (!link)
        return;
    disconnect(link);
    file_close(link->listener);
    tls_identity_free(link->identity);
    buffer_fini(&link->to_send);
    buffer_fini(&link->received);
    free(link);
}

/* ---- input and output that does not block */

static bool is_transient(int error)
{
    return error == EAGAIN || error == EINTR;
}

/* Write as much as possible, and remove it from `data`. Return false if `fd` has failed. */
static bool write_some(int fd, struct buffer *data)
{
    ssize_t len = data->len > 0 ? write(fd, data->base, data->len) : 0;

    if (len > 0)
        buffer_consume(data, (size_t)len);
    return len >= 0 || is_transient(errno);
}

static char *send_some(struct link *link)
{
    if (link->tls)
        tls_take_output(link->tls, &link->to_send);
    return write_some(link->fd, &link->to_send) ? NULL : mem_string(strerror(errno));
}

static char *decrypt(struct link *link, size_t len)
{
    int r = tls_feed(link->tls, (struct bytes){link->chunk, len});

    while (r >= 0 && (r = tls_read(link->tls, link->chunk, CHUNK_BYTES)) > 0)
        buffer_append(&link->received, link->chunk, (size_t)r);
    link->has_ended = r < 0;
    return r < 0 && r != TLS_EOF ? mem_string(tls_reason(link->tls)) : NULL;
}

static char *receive_some(struct link *link)
{
    ssize_t len = read(link->fd, link->chunk, CHUNK_BYTES);

    if (len < 0)
        return is_transient(errno) ? NULL : mem_string(strerror(errno));
    link->has_ended = len == 0;
    if (len > 0 && link->tls)
        return decrypt(link, (size_t)len);
    buffer_append(&link->received, link->chunk, (size_t)len);
    return NULL;
}

/* Return false after the deadline. */
static bool wait_for(int fd, short events, uint64_t deadline_ms)
{
    uint64_t now_ms = clock_steady_ms();

    return now_ms < deadline_ms &&
           poll(&(struct pollfd){fd, events, 0}, 1, (int)(deadline_ms - now_ms)) != 0;
}

/* ---- connecting */

static char *shake_hands(struct link *link)
{
    uint64_t deadline_ms = clock_steady_ms() + TLS_HANDSHAKE_MS;
    char *problem = NULL;

    while (!problem && !tls_is_open(link->tls)) {
        problem = send_some(link);
        if (problem)
            return problem;
        if (link->has_ended)
            return mem_string("the connection was closed during the TLS handshake");
        if (!wait_for(link->fd, link->to_send.len > 0 ? POLLIN | POLLOUT : POLLIN, deadline_ms))
            return mem_string("the TLS handshake timed out");
        problem = receive_some(link);
    }
    free(send_some(link)); /* After a failure, this is the alert. */
    return problem;
}

/* Return a descriptor, or -errno. */
static int open_socket(struct sockaddr_storage address, uint32_t port, int flags)
{
    int fd = socket(address.ss_family, SOCK_STREAM | SOCK_CLOEXEC | flags, 0), error;

    if (fd < 0)
        return -errno;
    address_set_port(&address, (uint16_t)port);
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) == 0 &&
        bind(fd, (struct sockaddr *)&address, sizeof address) == 0 &&
        (port == 0 || listen(fd, BACKLOG) == 0))
        return fd;
    error = errno;
    close(fd);
    return -error;
}

char *link_listen(struct link *link, uint32_t *out_port)
{
    uint32_t given = link->order ? link->order->port : 0;
    uint32_t port = given ? given : LINK_FIRST_PORT, last = given ? given : LINK_LAST_PORT;
    char host[ADDRESS_TEXT];

    while ((link->listener = open_socket(link->own, port, 0)) == -EADDRINUSE && port < last)
        port++;
    if (link->listener < 0)
        return mem_format("cannot listen on port %u of %s: %s", port,
                          address_host(&link->own, host), strerror(-link->listener));
    *out_port = port;
    return NULL;
}

int link_listener(const struct link *link)
{
    return link->listener;
}

char *link_adopt(struct link *link, int fd)
{
    scope(text_free) char *reason = NULL;
    char host[ADDRESS_TEXT];

    disconnect(link);
    link->fd = fd;
    if (getpeername(fd, (struct sockaddr *)&link->from, &(socklen_t){sizeof link->from}) < 0)
        return mem_string(strerror(errno));
    (void)fcntl(fd, F_SETFL, O_NONBLOCK);
    tcp_set_keepalive(fd, DEAD_S);
    address_set_port(&link->from, 0);
    if (link->identity) {
        link->tls = tls_accept_worker(link->identity, link->order ? link->order->peer_key : NULL);
        reason = shake_hands(link);
    } else if (link->order && !address_equals(&link->from, &link->peer)) {
        reason = mem_string("that is not the source's address");
    }
    if (!reason)
        return NULL;
    disconnect(link);
    return mem_format("from %s: %s", address_host(&link->from, host), reason);
}

char *link_accept(struct link *link)
{
    int fd;

    disconnect(link);
    fd = accept4(link->listener, NULL, NULL, SOCK_CLOEXEC);
    return fd < 0 ? mem_string(strerror(errno)) : link_adopt(link, fd);
}

bool link_is_from(const struct link *link, const char *address, const char *key)
{
    struct sockaddr_storage expected = {0};
    scope(text_free) char *problem = NULL;

    if (link->tls)
        return tls_peer(link->tls) && strcmp(tls_peer(link->tls)->key, key) == 0;
    problem = parse_host(address, &expected);
    return !*key && !problem && address_equals(&link->from, &expected);
}

/* Returns 0 or -errno. */
static int connect_socket(struct link *link)
{
    int error = 0;

    link->fd = open_socket(link->own, 0, SOCK_NONBLOCK);
    if (link->fd < 0)
        return link->fd;
    if (connect(link->fd, (struct sockaddr *)&link->peer, sizeof link->peer) < 0 &&
        errno != EINPROGRESS)
        return -errno;
    if (!wait_for(link->fd, POLLOUT, clock_steady_ms() + CONNECT_MS))
        return -ETIMEDOUT;
    (void)getsockopt(link->fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof error});
    tcp_set_keepalive(link->fd, DEAD_S);
    return -error;
}

char *link_connect(struct link *link)
{
    int r;

    disconnect(link);
    address_set_port(&link->peer, (uint16_t)link->order->port);
    r = connect_socket(link);
    if (r < 0)
        return mem_string(strerror(-r));
    if (!link->identity)
        return NULL;
    link->tls = tls_dial_worker(link->identity, link->order->peer_key);
    return shake_hands(link);
}

/* ---- input and output that blocks */

char *link_write(struct link *link, struct bytes data, uint64_t stall_ms)
{
    char *problem;

    if (!link->tls)
        buffer_append(&link->to_send, data.base, data.len);
    else if (tls_write(link->tls, data) < 0)
        return mem_string(tls_reason(link->tls));
    while (!(problem = send_some(link)) && link->to_send.len > 0)
        if (!wait_for(link->fd, POLLOUT, clock_steady_ms() + stall_ms))
            return mem_string("the other end has stopped reading");
    return problem;
}

char *link_read(struct link *link, size_t len, uint64_t stall_ms, struct buffer *out)
{
    while (link->received.len < len) {
        char *problem;

        if (link->has_ended)
            return mem_string("the connection was closed");
        if (!wait_for(link->fd, POLLIN, clock_steady_ms() + stall_ms))
            return mem_string("the other end does not answer");
        problem = receive_some(link);
        if (problem)
            return problem;
    }
    buffer_clear(out);
    if (len > 0) {
        buffer_append(out, link->received.base, len);
        buffer_consume(&link->received, len);
    }
    return NULL;
}

bool link_has_input(struct link *link)
{
    if (link->received.len == 0 && !link->has_ended)
        free(receive_some(link));
    return link->received.len > 0;
}

/* ---- relaying */

/* Return false at the end of the input. */
static bool read_input(struct link *link, int in)
{
    ssize_t len = read(in, link->chunk, CHUNK_BYTES);

    if (len <= 0)
        return len < 0 && is_transient(errno);
    if (link->tls)
        return tls_write(link->tls, (struct bytes){link->chunk, (size_t)len}) >= 0;
    buffer_append(&link->to_send, link->chunk, (size_t)len);
    return true;
}

/* Each direction reads only when its buffer is empty. If `out` fails, its data is dropped, so that
 * the last words on `in` are still delivered. */
char *link_relay(struct link *link, int in, int out)
{
    bool has_input = true;
    char *problem = NULL;

    fcntl(in, F_SETFL, O_NONBLOCK);
    fcntl(out, F_SETFL, O_NONBLOCK);
    while (!problem && (has_input || link->to_send.len > 0) &&
           (!link->has_ended || link->received.len > 0)) {
        struct pollfd fds[] = {
            link->to_send.len > 0 ? (struct pollfd){link->fd, POLLOUT, 0}
                                  : (struct pollfd){in, POLLIN, 0},
            link->received.len > 0 ? (struct pollfd){out, POLLOUT, 0}
                                   : (struct pollfd){link->fd, POLLIN, 0},
        };

        if (poll(fds, 2, -1) < 0)
            continue;
        if (fds[0].revents && link->to_send.len == 0)
            has_input = read_input(link, in);
        if (fds[1].revents && link->received.len == 0)
            problem = receive_some(link);
        if (!write_some(out, &link->received))
            buffer_clear(&link->received);
        if (!problem)
            problem = send_some(link);
    }
    return problem;
}

/* Closing a socket with unread input would reset the connection, and discard unsent output. */
void link_hang_up(struct link *link)
{
    uint64_t deadline_ms = clock_steady_ms() + HANG_UP_MS;

    if (link->fd >= 0 && shutdown(link->fd, SHUT_WR) == 0)
        while (wait_for(link->fd, POLLIN, deadline_ms) &&
               read(link->fd, link->chunk, CHUNK_BYTES) > 0)
            continue;
    disconnect(link);
}
