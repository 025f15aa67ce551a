/*
 * TLS 1.3 for streams: the local identity, which peers are accepted, and one connection's state.
 *
 * Certificates are signed by the cluster's authority (server/net/tls/authority.h). Between managers
 * both ends present one, and its subject decides (server/net/tls/identity.h). A manager presents
 * one to a worker, and so does the worker once it has one. Host names are not checked. There is no
 * session resumption and no early data: every connection presents certificates again, or a pass
 * (tls_psk.h).
 *
 * `struct tls` does no I/O: ciphertext goes in and out on one side, plaintext on the other. Only
 * streams (server/net/stream.h) and the links of moving volumes use it; other code needs only the
 * first half of this header. An identity belongs to one loop.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/bytes.h"
#include "server/base/scope.h"
#include "server/net/tls/identity.h"
#include "server/net/tls/tls_psk.h"

struct tls;
struct tls_identity;

enum {
    TLS_HANDSHAKE_MS = 5000, /* Timeout of a handshake. */
    TLS_REASON = 160,        /* Space for a reason and its NUL. */
};

/* The reason reported for a connection to a port with another protocol. */
#define TLS_OTHER_PORT "that port uses another protocol"

/* The inner protocol, negotiated by ALPN (RFC 7301), and which clients the listener accepts for
 * it. */
enum tls_protocol {
    TLS_NONE,
    TLS_PEER, /* cais-peer/1: managers of this cluster. */
    TLS_JOIN, /* cais-join/1: anybody; no certificate is requested. */
    /* h2, for gRPC: anybody. A certificate, if presented, must be from this cluster; the owner
     * decides what its holder may do. */
    TLS_RPC,
    /* cais-api/1: workers. Each connection tunnels one task connection to the API (tunnel.h). It
     * shares the port of TLS_RPC. */
    TLS_API,
    TLS_MOVE, /* cais-move/1: between two workers, which know each other's keys. */
};

enum tls_outcome {
    TLS_MALFORMED = 1,  /* Invalid PEM, or not a node's certificate. */
    TLS_MISMATCHED = 2, /* The key does not match, or the authority did not sign the certificate. */
};

/* PEM strings, borrowed. */
struct tls_files {
    struct bytes authority;   /* The authority's own certificate. */
    struct bytes certificate; /* The local certificate. */
    struct bytes key;
};

/* Create the local identity, for any number of streams and listeners. The caller frees *out. An
 * expired certificate is accepted: the other end decides whether it is valid. */
int tls_identity_new(const struct tls_files *files, struct tls_identity **out);

/* Use another certificate for new handshakes; existing connections are not affected. On failure
 * nothing changes. */
int tls_identity_reload(struct tls_identity *identity, const struct tls_files *files);

/* Like tls_identity_reload(), with an identity created elsewhere. Takes ownership of `fresh`. */
void tls_identity_replace(struct tls_identity *identity, struct tls_identity *fresh);

/* For listeners of TLS_RPC: accept passes (tls_psk.h) derived from this secret. Call this once.
 * Copies `secret`. */
void tls_identity_accept_passes(struct tls_identity *identity, struct bytes secret);

/* Return the identity in the local certificate, borrowed until it is replaced. */
const struct identity *tls_identity_self(const struct tls_identity *identity);

/* Call this after all listeners are closed, and while no stream is connecting; other streams stay
 * usable. Accepts NULL. */
void tls_identity_free(struct tls_identity *identity);

/* What a client requires of the server. */
struct tls_dial {
    enum tls_protocol protocol;

    /* The local identity, borrowed during stream_connect(); the server must then be a manager of
     * the same cluster. If there is none yet (NULL), the server's certificate must be signed by the
     * authority with the digest below, which the server also presents. */
    struct tls_identity *identity;
    const uint8_t *authority; /* IDENTITY_DIGEST_BYTES long. Copied. */

    uint64_t id; /* The expected manager's id; 0 for any. */

    /* A pass to offer, for TLS_RPC and TLS_API with an identity; or NULL. Copied. */
    const struct tls_pass *pass;
};

/* ---- for streams */

/* Start a connection as client or server. The caller frees the result. A client has output
 * immediately. With `is_rpc` the server offers only TLS_RPC and TLS_API, otherwise only the other
 * protocols. */
struct tls *tls_dial(const struct tls_dial *dial);
struct tls *tls_accept(struct tls_identity *identity, bool is_rpc);
void tls_free(struct tls *tls); /* Accepts NULL. */

/* Start a connection of TLS_MOVE. The other end must be the worker of this cluster whose key is
 * `peer_key` (as in struct identity), which is copied. With NULL, it may be any worker. The caller
 * frees the result. */
struct tls *tls_dial_worker(struct tls_identity *identity, const char *peer_key);
struct tls *tls_accept_worker(struct tls_identity *identity, const char *peer_key);

/* Add a copy of encrypted input; then call tls_read() until it returns no more. A negative result
 * ends the connection (see tls_reason()): -EACCES if a certificate was rejected, -EBUSY as in
 * tls_busy(), or -EPROTO for any other error. There may still be output then: an alert for the
 * other end. */
int tls_feed(struct tls *tls, struct bytes bytes);

/* Return whether the handshake is complete, so that the other end is accepted and data can be sent.
 * A client only learns from the first response whether the server accepts it. */
bool tls_is_open(const struct tls *tls);

/* Read decrypted input into `buf`. Return the number of bytes, or 0 if there are none now. A
 * negative result is as in tls_feed(), or TLS_EOF if the other end has closed. */
int tls_read(struct tls *tls, uint8_t *buf, size_t size);

enum { TLS_EOF = -4095 }; /* Equal to UV_EOF. */

/* Encrypt data for output; the handshake must be complete. A negative result is as in
 * tls_feed(). */
int tls_write(struct tls *tls, struct bytes bytes);

/* Add a close_notify to the output if the handshake is complete. */
void tls_finish(struct tls *tls);

/* Check for pending output, and move it to the end of `out`. */
bool tls_has_output(const struct tls *tls);
void tls_take_output(struct tls *tls, struct buffer *out);

/* After the handshake: return the protocol, and the other end's identity (borrowed; NULL if it has
 * no certificate). */
enum tls_protocol tls_protocol(const struct tls *tls);
const struct identity *tls_peer(const struct tls *tls);

/* Return the bytes that refuse a client while too many handshakes are waiting. Its connection fails
 * with -EBUSY. */
struct bytes tls_busy(void);

/* Return why the connection ended, as a borrowed log message such as "the certificate has role
 * worker, not manager"; "" if it has not ended. */
const char *tls_reason(const struct tls *tls);

SCOPED(struct tls_identity *, tls_identity_free);
SCOPED(struct tls *, tls_free);
