/*
 * A TCP connection, with or without TLS, and the listener that accepts them. All connections to
 * other processes use this.
 *
 * Everything belongs to one uv loop and its thread. The owner is called back from the loop, never
 * from within its own calls, and may call any function here from any callback, including
 * stream_close(). The lifecycle of a stream:
 *
 *   stream_connect ──> opened ──┐
 *   accepted ──> stream_own ────┴─> received*, writable* ──> ended ──> stream_close
 *
 * ended() is called at most once, also for a failed connection, and is the last callback except
 * that of stream_close(). Every stream needs a stream_close(), which may come at any time.
 *
 * The first stream makes the process ignore SIGPIPE, which child processes inherit unless they
 * reset it.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>
#include <uv.h>

#include "server/base/bytes.h"
#include "server/net/tls/tls.h"

struct stream;
struct handshake_queue;
struct listener;
struct occupancy;

enum {
    /* A connection ends when data was not acknowledged for this long, or TCP's keepalive probes get
     * no answer. */
    STREAM_DEAD_MS = 10000,
};

/* The owner's callbacks. received() and ended() are required; the others may be NULL. */
struct stream_owner {
    /* The connection is established. With TLS this means that the handshake is complete, and it is
     * also called for accepted streams. */
    void (*opened)(void *context);
    /* Borrows `bytes`, which is never empty. */
    void (*received)(void *context, struct bytes bytes);
    void (*writable)(void *context); /* See stream_request_writable(). */

    /* The connection has ended. `reason` is -ECONNRESET, -ECONNREFUSED, -ETIMEDOUT (connecting, the
     * handshake or the peer took too long), another -errno, or STREAM_EOF. With TLS it may also be
     * -EACCES (one side rejected the other's certificate), -EBUSY (the listener is overloaded) or
     * -EPROTO. stream_error() has details. */
    void (*ended)(void *context, int reason);
    void *context;
};

enum {
    /* The peer closed the connection cleanly. Negative, but not an errno. A network attacker can
     * forge this even with TLS, so protocols on streams must mark their own end. */
    STREAM_EOF = UV_EOF,
};

struct stream_connect_config {
    const struct sockaddr_storage *to;     /* Copied. */
    const struct sockaddr_storage *source; /* Local address (port 0), or NULL. */
    uint64_t timeout_ms; /* For connecting and the handshake; 0 means STREAM_DEAD_MS. */
    /* If nonzero, the timeout for the handshake alone, once TCP is connected. */
    uint64_t handshake_ms;
    const struct tls_dial *tls; /* Copied, but its identity is borrowed. NULL for no TLS. */
    struct stream_owner owner;  /* Copied. */
};

/* Start connecting. The caller closes *out. Bytes written before opened() are sent afterwards. The
 * TLS identity must live until opened() or ended(); reloading it later does not affect this
 * stream. */
int stream_connect(uv_loop_t *loop, const struct stream_connect_config *config,
                   struct stream **out);

/* Take over an accepted stream and start reading. Call this once, in accepted() or later. */
void stream_own(struct stream *stream, const struct stream_owner *owner);

/* Close and free the stream. Queued bytes are offered to the kernel once, without waiting. The only
 * further callback is closed(), in a later loop iteration; it may be NULL. */
void stream_close(struct stream *stream, void (*closed)(void *context), void *context);

/* Queue a copy of `bytes`. Everything queued in one loop iteration is sent by one writev(). Return
 * -ENOBUFS, and queue nothing, if more than LIMIT_STREAM_QUEUED_BYTES would be waiting because the
 * peer is not reading; the owner should then close. After ended(), bytes are dropped. */
int stream_write(struct stream *stream, struct bytes bytes);

/* Like stream_write(), without a copy. Takes ownership of the buffer's contents, even on failure,
 * and leaves it empty. */
int stream_write_buffer(struct stream *stream, struct buffer *buffer);

/* Pass queued bytes to the kernel, as far as it accepts them now. For an owner that is about to
 * block. */
void stream_push(struct stream *stream);

/* Pause or resume receiving. Up to 64 KiB that were already read are still delivered. A peer whose
 * bytes are not read for STREAM_DEAD_MS may consider this end dead. */
void stream_pause(struct stream *stream);
void stream_resume(struct stream *stream);

/* Replace the owner. If called in opened() or received(), subsequent data goes to the new owner. */
void stream_set_owner(struct stream *stream, const struct stream_owner *owner);

/* Return the number of bytes that the kernel does not have yet. */
size_t stream_queued(const struct stream *stream);

/* Request one call of writable(), when the stream is open and nothing is queued. For owners that
 * produce data only when it can be sent. */
void stream_request_writable(struct stream *stream);

/* Return whether the owner's bytes can be sent: without TLS from stream_own() on, otherwise from
 * opened() on. */
bool stream_is_open(const struct stream *stream);

/* Return the peer's address, borrowed from the stream. */
const struct sockaddr_storage *stream_peer(const struct stream *stream);

/* Return the negotiated protocol and the peer's identity, after opened(). Without TLS they are
 * TLS_NONE and NULL; the identity is also NULL if the peer has no certificate. Borrowed from the
 * stream. */
enum tls_protocol stream_protocol(const struct stream *stream);
const struct identity *stream_identity(const struct stream *stream);

/* Return the reason of ended() as a log message, with details about certificates. Borrowed from the
 * stream. */
const char *stream_error(const struct stream *stream, int reason);

struct listener_config {
    const struct sockaddr_storage *at; /* Copied. With port 0 the kernel chooses. */
    /* A listening socket to use instead (port.h), or 0. The listener takes ownership, even on
     * failure. */
    int socket;
    /* The local certificate, which must outlive the listener. NULL for no TLS. */
    struct tls_identity *tls;
    /* As in tls_accept(). In addition, handshakes wait for their turn (handshake_queue.h). */
    bool is_rpc;
    bool is_for_owner;     /* Connections of other users (owner.h) are closed immediately. */
    uint64_t handshake_ms; /* Handshake timeout; 0 means TLS_HANDSHAKE_MS. */
    /* A further connection is closed immediately, or one of a client that has more ends with -EBUSY
     * (occupancy.h). Connections with an identity neither count for their client nor are ended. */
    unsigned connections_max;
    /* The callback must call stream_own() or stream_close(). */
    void (*accepted)(void *context, struct stream *stream);
    /* Called while clients arrive faster than one loop iteration admits them. May be NULL. */
    void (*on_backlog)(void *context);
    void *context;
};

/* Start listening. The caller closes *out. Errors: -EADDRINUSE, -EADDRNOTAVAIL, -EACCES, ... */
int listener_open(uv_loop_t *loop, const struct listener_config *config, struct listener **out);

/* Stop listening and free the listener; accepted streams stay open. closed() may be NULL. */
void listener_close(struct listener *listener, void (*closed)(void *context), void *context);

uint16_t listener_port(const struct listener *listener);

/* For listener.c: accept a connection. The caller closes *out; on_freed() is called when the stream
 * is freed. */
int stream_accept(uv_tcp_t *listening, const struct listener_config *config,
                  struct handshake_queue *queue, void (*on_freed)(void *context), void *context,
                  struct stream **out);

/* For listener.c: count an accepted stream until it is closed or has an identity. If the listener
 * is full, end another stream in its favour, or else return false. */
bool stream_occupy(struct stream *stream, struct occupancy *occupancy, bool is_full);
