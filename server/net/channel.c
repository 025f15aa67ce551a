/* OpenSSL works on a BIO pair here, never on the socket, so no write raises SIGPIPE. The socket
 * reads and writes the pair's buffers in place. */
#include "server/net/channel.h"

#include <arpa/inet.h>
#include <errno.h>
#include <limits.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/net/address.h"
#include "server/net/channel_unverified.h"
#include "server/net/tcp.h"
#include "server/net/tls/pem.h"
#include "server/system/clock.h"

enum { READ_BYTES = 64 << 10, PAIR_BYTES = 144 << 10, KEEPALIVE_S = 15 };

/* ---- the socket */

int64_t channel_deadline(unsigned timeout_ms)
{
    return (int64_t)clock_steady_ms() + timeout_ms;
}

static int wait_for(int fd, short events, int64_t deadline_ms)
{
    struct pollfd ready = {.fd = fd, .events = events};

    for (;;) {
        int64_t left_ms = deadline_ms - channel_deadline(0);
        int n = poll(&ready, 1, left_ms > INT_MAX ? -1 : left_ms > 0 ? (int)left_ms : 0);

        if (n >= 0)
            return n > 0 ? 0 : err_new(-ETIMEDOUT);
        if (errno != EINTR)
            return err_new(-errno);
    }
}

static int pending_error(int fd)
{
    int error = 0;

    getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof error});
    return err_new(-error);
}

static int connect_to(int fd, const struct sockaddr_storage *to, int64_t deadline_ms)
{
    socklen_t size =
        to->ss_family == AF_INET6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);
    int r;

    if (connect(fd, (const struct sockaddr *)to, size) == 0)
        return 0;
    r = errno == EINPROGRESS ? wait_for(fd, POLLOUT, deadline_ms) : err_new(-errno);
    return err_up(r < 0 ? r : pending_error(fd));
}

int channel_dial(const char *address, int64_t deadline_ms, struct channel *out)
{
    struct sockaddr_storage to;
    int fd, r = address_parse(address, &to, NULL);

    if (r < 0)
        return err_up(r);
    fd = socket(to.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return err_new(-errno);
    r = connect_to(fd, &to, deadline_ms);
    if (r < 0) {
        close(fd);
        return err_up(r);
    }
    tcp_set_keepalive(fd, KEEPALIVE_S);
    *out = (struct channel){.fd = fd};
    return 0;
}

static int send_plain(int fd, struct bytes bytes, int64_t deadline_ms)
{
    int r = 0;

    for (size_t sent = 0; sent < bytes.len && r == 0;) {
        ssize_t n = send(fd, (const char *)bytes.base + sent, bytes.len - sent, MSG_NOSIGNAL);

        if (n >= 0)
            sent += (size_t)n;
        else if (errno == EAGAIN)
            r = wait_for(fd, POLLOUT, deadline_ms);
        else if (errno != EINTR)
            r = err_new(-errno);
    }
    return err_up(r);
}

/* Outcomes: enum channel_outcome. */
static int receive_plain(int fd, struct buffer *out)
{
    uint8_t bytes[READ_BYTES];
    ssize_t n = recv(fd, bytes, sizeof bytes, 0);

    if (n < 0)
        return errno == EAGAIN || errno == EINTR ? CHANNEL_WAIT : err_new(-errno);
    buffer_append(out, bytes, (size_t)n);
    return n == 0 ? CHANNEL_END : 0;
}

/* ---- TLS */

/* Return the socket's half of the pair. */
static BIO *records_of(const struct channel *channel)
{
    return SSL_get_app_data(channel->tls);
}

/* Send the records that OpenSSL has produced. */
static int flush(const struct channel *channel, int64_t deadline_ms)
{
    char *base;
    int len, r = 0;

    while (r == 0 && (len = BIO_nread(records_of(channel), &base, PAIR_BYTES)) > 0)
        r = send_plain(channel->fd, (struct bytes){base, (size_t)len}, deadline_ms);
    return err_up(r);
}

/* Feed OpenSSL the records that have arrived. Outcomes: enum channel_outcome. */
static int fill(const struct channel *channel)
{
    char *space;
    const int len = BIO_nwrite0(records_of(channel), &space);
    ssize_t n;

    if (len <= 0)
        return 0;
    n = recv(channel->fd, space, (size_t)len, 0);
    if (n < 0)
        return errno == EAGAIN || errno == EINTR ? CHANNEL_WAIT : err_new(-errno);
    BIO_nwrite(records_of(channel), &space, (int)n);
    return n == 0 ? CHANNEL_END : 0;
}

static int failure(const SSL *tls)
{
    ERR_clear_error();
    switch (SSL_get_verify_result(tls)) {
    case X509_V_OK:
        return err_new(-EPROTO);
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
        return err_new(-EADDRNOTAVAIL);
    case X509_V_ERR_CERT_HAS_EXPIRED:
    case X509_V_ERR_CERT_NOT_YET_VALID:
        return err_new(-EKEYEXPIRED);
    default:
        return err_new(-EKEYREJECTED);
    }
}

static int handshake(const struct channel *channel, int64_t deadline_ms)
{
    for (;;) {
        int result = SSL_do_handshake(channel->tls), r;

        if (result != 1 && SSL_get_error(channel->tls, result) != SSL_ERROR_WANT_READ)
            return err_up(failure(channel->tls));
        r = flush(channel, deadline_ms);
        if (result == 1 || r < 0)
            return err_up(r);
        r = wait_for(channel->fd, POLLIN, deadline_ms);
        if (r == 0)
            r = fill(channel);
        if (r < 0 || r == CHANNEL_END)
            return r < 0 ? err_up(r) : err_new(-EPROTO);
    }
}

/* Return NULL if the file has no certificate. The caller frees the result. */
static SSL *new_client(const struct channel_trust *trust)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *tls = NULL;

    mem_must_have(context);
    SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
    SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
    if (!trust->file)
        SSL_CTX_set_default_verify_paths(context);
    /* The system's bundle is slow to read; its directory has the same certificates. */
    else if (!trust->is_exclusive)
        SSL_CTX_set_default_verify_dir(context);
    if (!trust->file || SSL_CTX_load_verify_file(context, trust->file) == 1) {
        tls = SSL_new(context);
        mem_must_have(tls);
    }
    ERR_clear_error();
    SSL_CTX_free(context);
    return tls;
}

static bool expect_host(SSL *tls, const char *host)
{
    return X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(tls), host) == 1 ||
           (SSL_set1_host(tls, host) == 1 && SSL_set_tlsext_host_name(tls, host) == 1);
}

static void attach_pair(SSL *tls)
{
    BIO *inner, *outer;

    must_do(BIO_new_bio_pair(&inner, PAIR_BYTES, &outer, PAIR_BYTES) == 1);
    must_do(SSL_set_app_data(tls, outer) == 1);
    SSL_set_bio(tls, inner, inner);
}

int channel_secure(struct channel *channel, const char *host, const struct channel_trust *trust,
                   int64_t deadline_ms)
{
    channel->tls = new_client(trust);
    if (!channel->tls)
        return err_new(-ENOKEY);
    attach_pair(channel->tls);
    SSL_set_connect_state(channel->tls);
    return expect_host(channel->tls, host) ? err_up(handshake(channel, deadline_ms))
                                           : err_new(-EINVAL);
}

int channel_accept(struct channel *channel, struct bytes certificate, struct bytes key,
                   int64_t deadline_ms)
{
    scope(x509_free) X509 *leaf = pem_certificate(certificate);
    scope(pkey_free) EVP_PKEY *secret = pem_private_key(key);
    SSL_CTX *context = SSL_CTX_new(TLS_server_method());

    mem_must_have(context);
    must_do(SSL_CTX_use_cert_and_key(context, leaf, secret, NULL, 1) == 1);
    channel->tls = SSL_new(context);
    mem_must_have(channel->tls);
    SSL_CTX_free(context);
    attach_pair(channel->tls);
    SSL_set_accept_state(channel->tls);
    return err_up(handshake(channel, deadline_ms));
}

/* Outcomes: enum channel_outcome. */
static int receive_secure(const struct channel *channel, struct buffer *out)
{
    size_t before = out->len;
    int n, r = SSL_get_shutdown(channel->tls) ? CHANNEL_END : fill(channel);

    if (r != 0 && (r != CHANNEL_WAIT || BIO_ctrl_pending(SSL_get_rbio(channel->tls)) == 0))
        return r < 0 ? err_up(r) : r;
    do { /* Space for all at once, since growing would copy. */
        const size_t len = BIO_ctrl_pending(SSL_get_rbio(channel->tls)) + SSL3_RT_MAX_PLAIN_LENGTH;

        n = SSL_read(channel->tls, buffer_extend(out, len), (int)len);
        out->len -= len - (n > 0 ? (size_t)n : 0);
    } while (n > 0);
    n = SSL_get_error(channel->tls, n);
    if (n != SSL_ERROR_WANT_READ && n != SSL_ERROR_ZERO_RETURN)
        return err_up(failure(channel->tls));
    if (out->len > before)
        return 0;
    return n == SSL_ERROR_WANT_READ ? CHANNEL_WAIT : CHANNEL_END;
}

/* ---- without blocking, and without checking the server */

SSL_CTX *channel_unverified_new(void)
{
    SSL_CTX *settings = SSL_CTX_new(TLS_client_method());

    mem_must_have(settings);
    return settings;
}

void channel_unverified_free(SSL_CTX *settings)
{
    SSL_CTX_free(settings);
}

int channel_open_unverified(struct channel *channel, SSL_CTX *settings, const char *server_name)
{
    int result, r = channel->tls ? fill(channel) : pending_error(channel->fd);

    if (r < 0 || !settings)
        return err_up(r);
    if (r == CHANNEL_END)
        return err_new(-EPROTO);
    if (!channel->tls) {
        channel->tls = SSL_new(settings);
        mem_must_have(channel->tls);
        attach_pair(channel->tls);
        if (*server_name && SSL_set_tlsext_host_name(channel->tls, server_name) != 1)
            return err_up(failure(channel->tls));
    }
    result = SSL_connect(channel->tls);
    if (result != 1 && SSL_get_error(channel->tls, result) != SSL_ERROR_WANT_READ)
        return err_up(failure(channel->tls));
    r = flush(channel, 0);
    return r < 0 || result == 1 ? err_up(r) : CHANNEL_WAIT;
}

/* ---- with or without TLS */

bool channel_is_private(const struct channel *channel)
{
    struct sockaddr_storage peer = {0};

    return channel->tls ||
           (getpeername(channel->fd, (struct sockaddr *)&peer, &(socklen_t){sizeof peer}) == 0 &&
            (peer.ss_family == AF_UNIX || address_is_loopback((struct sockaddr *)&peer)));
}

int channel_send(struct channel *channel, struct bytes bytes, int64_t deadline_ms)
{
    size_t written;
    int r = 0;

    if (!channel->tls)
        return err_up(send_plain(channel->fd, bytes, deadline_ms));
    while (r == 0 && SSL_write_ex(channel->tls, bytes.base, bytes.len, &written) != 1)
        r = SSL_get_error(channel->tls, 0) == SSL_ERROR_WANT_WRITE ? flush(channel, deadline_ms)
                                                                   : failure(channel->tls);
    return err_up(r < 0 ? r : flush(channel, deadline_ms));
}

int channel_receive(struct channel *channel, struct buffer *out)
{
    int r = channel->tls ? receive_secure(channel, out) : receive_plain(channel->fd, out);

    return r < 0 ? err_up(r) : r;
}

int channel_await(struct channel *channel, int64_t deadline_ms, struct buffer *out)
{
    int r;

    while ((r = channel_receive(channel, out)) == CHANNEL_WAIT) {
        r = wait_for(channel->fd, POLLIN, deadline_ms);
        if (r < 0)
            break;
    }
    return r < 0 ? err_up(r) : r;
}

void channel_close(struct channel *channel)
{
    if (channel->tls)
        BIO_free(records_of(channel));
    SSL_free(channel->tls);
    if (channel->fd >= 0)
        close(channel->fd);
    *channel = CHANNEL_CLOSED;
}
