#include "server/manager/http/sessions/session_end.h"

#include <errno.h>
#include <gnutls/gnutls.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include "storage/files/file.h"

enum {
    READ_BYTES = 128 << 10,
    TLS_RECORD_BYTES = 16 << 10,
};

static bool may_retry(const struct session_end *end, ssize_t n)
{
    if (end->tls)
        return n == GNUTLS_E_AGAIN || n == GNUTLS_E_INTERRUPTED;
    return n < 0 && (errno == EAGAIN || errno == EINTR);
}

bool session_end_receive(struct session_end *end, struct buffer *out)
{
    uint8_t *space = buffer_extend(out, READ_BYTES);
    size_t left = READ_BYTES;
    ssize_t n;

    do { /* Forwarding single records would cost a round trip to the worker for each. */
        uint8_t *at = space + READ_BYTES - left;

        n = end->tls ? gnutls_record_recv(end->tls, at, left)
                     : recv(end->fd, at, left, MSG_DONTWAIT);
        left -= n > 0 ? (size_t)n : 0;
    } while (end->tls && n > 0 && left >= TLS_RECORD_BYTES);
    out->len -= left;
    return n > 0 || may_retry(end, n);
}

static void set_cork(int fd, int is_on)
{
    setsockopt(fd, IPPROTO_TCP, TCP_CORK, &is_on, sizeof is_on);
}

bool session_end_flush(struct session_end *end)
{
    /* GnuTLS writes each record by itself, which would wake the client each time. */
    const bool has_records = end->tls && end->out.len > TLS_RECORD_BYTES;
    size_t sent = 0;
    ssize_t n = 1;

    if (has_records)
        set_cork(end->fd, true);
    while (n > 0 && sent < end->out.len) {
        const uint8_t *rest = end->out.base + sent;
        size_t len = end->out.len - sent;

        n = end->tls ? gnutls_record_send(end->tls, rest, len)
                     : send(end->fd, rest, len, MSG_DONTWAIT | MSG_NOSIGNAL);
        sent += n > 0 ? (size_t)n : 0;
    }
    if (has_records)
        set_cork(end->fd, false);
    if (sent > 0)
        buffer_consume(&end->out, sent);
    return n > 0 || may_retry(end, n);
}

struct pollfd session_end_interest(const struct session_end *end, bool wants_input)
{
    short events = (short)((wants_input ? POLLIN : 0) | (end->out.len > 0 ? POLLOUT : 0));

    return (struct pollfd){.fd = events ? end->fd : -1, .events = events};
}

void session_end_close(struct session_end *end)
{
    file_close(end->fd);
    buffer_fini(&end->out);
    *end = (struct session_end){.fd = -1};
}
