/*
 * A client connection, with or without TLS, for programs that may block, such as the command line.
 * It buffers no input, so polling `fd` misses no bytes.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/bytes.h"

enum channel_outcome {
    CHANNEL_WAIT = 1, /* Nothing has arrived; poll `fd`. */
    CHANNEL_END = 2,  /* The other end has closed the connection. */
};

struct channel {
    int fd;             /* Non-blocking; -1 when closed. */
    struct ssl_st *tls; /* NULL for plaintext. */
};

#define CHANNEL_CLOSED ((struct channel){.fd = -1})
#define CHANNEL_NEVER  INT64_MAX /* A deadline that never expires. */

/* Which certificates are trusted. */
struct channel_trust {
    const char *file;  /* A PEM file of CA certificates, or NULL. */
    bool is_exclusive; /* Trust only `file`, not the system's trust store as well. */
};

/* Return the deadline `timeout_ms` from now. */
int64_t channel_deadline(unsigned timeout_ms);

/* Connect to HOST:PORT. Errors are those of address_parse() and connect(), and -ETIMEDOUT. */
int channel_dial(const char *address, int64_t deadline_ms, struct channel *out);

/* Start TLS. `host` is a name or an IP address. Return -ENOKEY if trust->file has no certificate,
 * -EKEYREJECTED if the server's certificate is from another authority, -EADDRNOTAVAIL if it is not
 * for this host, -EKEYEXPIRED, or -EPROTO. */
int channel_secure(struct channel *channel, const char *host, const struct channel_trust *trust,
                   int64_t deadline_ms);

/* Start TLS as the server, with a valid certificate and its key as PEM. The first bytes may arrive
 * with the handshake, so call channel_receive() before polling. May return -EPROTO. */
int channel_accept(struct channel *channel, struct bytes certificate, struct bytes key,
                   int64_t deadline_ms);

/* Return whether the channel is safe from eavesdropping: it uses TLS or stays on this machine. */
bool channel_is_private(const struct channel *channel);

int channel_send(struct channel *channel, struct bytes bytes, int64_t deadline_ms);

/* Append the bytes that have arrived, without blocking. Outcomes: enum channel_outcome. */
int channel_receive(struct channel *channel, struct buffer *out);

/* Like channel_receive(), but block instead of returning CHANNEL_WAIT. May return -ETIMEDOUT. */
int channel_await(struct channel *channel, int64_t deadline_ms, struct buffer *out);

/* Accepts a closed channel. */
void channel_close(struct channel *channel);

static inline void channel_close_scoped(struct channel *channel)
{
    channel_close(channel);
}
