#include "server/worker/network/names/dns_socket.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/worker/network/names/dns_query.h"

enum {
    LENGTH_BYTES = 2,
    QUEUED_BYTES = 128 << 10,
    READ_BATCH_BYTES = 16 << 10, /* Bytes read from a stream before other sockets are served. */
};

struct dns_socket {
    uv_poll_t poll;
    int fd; /* -1 once closed. */
    struct dns_socket_owner owner;
    struct buffer in, out;
    bool is_stream, has_ended;
};

static void on_ready(uv_poll_t *poll, int status, int events);

static void update_polling(struct dns_socket *socket)
{
    int events = (socket->has_ended ? 0 : UV_READABLE) | (socket->out.len > 0 ? UV_WRITABLE : 0);

    must_succeed(uv_poll_start(&socket->poll, events, on_ready));
}

/* Return false if the socket has failed. The owner finds out at the next read. */
static bool flush(struct dns_socket *socket)
{
    ssize_t sent = send(socket->fd, socket->out.base, socket->out.len, MSG_NOSIGNAL);
    bool has_failed = sent < 0 && errno != EAGAIN;

    if (has_failed)
        buffer_clear(&socket->out);
    else if (sent > 0)
        buffer_consume(&socket->out, (size_t)sent);
    update_polling(socket);
    return !has_failed;
}

bool dns_socket_send(struct dns_socket *socket, struct bytes message)
{
    const uint8_t length[LENGTH_BYTES] = {(uint8_t)(message.len >> 8), (uint8_t)message.len};

    if (!socket->is_stream)
        return send(socket->fd, message.base, message.len, 0) >= 0;
    if (message.len > DNS_MESSAGE_BYTES || socket->out.len > QUEUED_BYTES)
        return false;
    buffer_append(&socket->out, length, sizeof length);
    buffer_append(&socket->out, message.base, message.len);
    return flush(socket);
}

static void deliver(struct dns_socket *socket)
{
    size_t at = 0;

    while (socket->fd >= 0 && socket->in.len - at >= LENGTH_BYTES) {
        const uint8_t *next = socket->in.base + at;
        size_t len = (size_t)(next[0] << 8 | next[1]);

        if (socket->in.len - at - LENGTH_BYTES < len)
            break;
        at += LENGTH_BYTES + len;
        socket->owner.received(socket->owner.context, (struct bytes){next + LENGTH_BYTES, len});
    }
    buffer_consume(&socket->in, at);
}

static void handle_end(struct dns_socket *socket)
{
    socket->has_ended = true;
    update_polling(socket);
    socket->owner.ended(socket->owner.context);
}

static void receive(struct dns_socket *socket)
{
    uint8_t bytes[DNS_MESSAGE_BYTES];
    ssize_t len = recv(socket->fd, bytes, socket->is_stream ? READ_BATCH_BYTES : sizeof bytes, 0);

    if (len < 0 && errno == EAGAIN) {
        update_polling(socket);
    } else if (len < 0 || (len == 0 && socket->is_stream)) {
        handle_end(socket);
    } else if (socket->is_stream) {
        buffer_append(&socket->in, bytes, (size_t)len);
        deliver(socket);
    } else {
        socket->owner.received(socket->owner.context, (struct bytes){bytes, (size_t)len});
    }
}

static void on_ready(uv_poll_t *poll, int status, int events)
{
    struct dns_socket *socket = poll->data;

    if (status < 0) {
        buffer_clear(&socket->out);
        if (!socket->has_ended)
            handle_end(socket);
        return;
    }
    if (events & UV_WRITABLE)
        (void)flush(socket);
    if (events & UV_READABLE)
        receive(socket);
}

struct dns_socket *dns_socket_open(uv_loop_t *loop, int fd, bool is_stream,
                                   const struct dns_socket_owner *owner)
{
    struct dns_socket *socket = mem_new(struct dns_socket);

    socket->fd = fd;
    socket->owner = *owner;
    socket->is_stream = is_stream;
    must_succeed(uv_poll_init(loop, &socket->poll, fd));
    socket->poll.data = socket;
    update_polling(socket);
    return socket;
}

static void on_closed(uv_handle_t *handle)
{
    struct dns_socket *socket = handle->data;

    buffer_fini(&socket->in);
    buffer_fini(&socket->out);
    free(socket);
}

void dns_socket_close(struct dns_socket *socket)
{
    if (!socket)
        return;
    uv_close((uv_handle_t *)&socket->poll, on_closed);
    close(socket->fd);
    socket->fd = -1;
}
