/*
 * An HTTP/2 session (nghttp2), server or client side, without I/O. Received bytes go in, bytes to
 * send come out, and callbacks report what happens to each exchange.
 *
 * An exchange is a request and its response; the owner embeds it in its own struct. Callbacks run
 * within http2_receive(), http2_next() and http2_free(). They may only record state and must not
 * call these three; the owner acts afterwards.
 *
 * Limits against hostile peers: header blocks of HTTP2_FIELDS_BYTES, LIMIT_RPC_STREAMS exchanges,
 * and rates of resets, settings, pings and continuations.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/bytes.h"
#include "server/base/list.h"

enum {
    HTTP2_FIELDS_BYTES = 16 << 10, /* All header fields of a message: RFC 9113 6.5.2. */
};

struct http2;

/* Read-only for the owner. Zero-initialize before use. */
struct http2_exchange {
    struct list link;
    struct http2 *session; /* NULL before it starts and after it ends. */
    int32_t id;
    size_t fields_bytes; /* Received so far. */
    bool is_ended;       /* The peer's side is complete. */
    bool should_reset;   /* Reset it after the response: the peer need not send the rest. */
    struct buffer body;  /* To send. */
    size_t body_at;
    const struct http2_field *trailers; /* Sent after the body. */
    size_t trailer_count;
};

struct http2_field {
    const char *name; /* Lower case. */
    const char *value;
};

struct http2_owner {
    /* On a server, called when a request starts. Return the exchange for it. */
    struct http2_exchange *(*begun)(void *context);

    /* A header or trailer field, borrowed. Fields beyond the limit are dropped, and fields_bytes
     * then exceeds HTTP2_FIELDS_BYTES. */
    void (*field)(struct http2_exchange *exchange, struct bytes name, struct bytes value);

    /* The headers are complete. Called again after the trailers, if there are any. */
    void (*fields_ended)(struct http2_exchange *exchange);

    void (*body)(struct http2_exchange *exchange, struct bytes bytes); /* Borrows `bytes`. */

    /* The peer's side is complete. */
    void (*ended)(struct http2_exchange *exchange);

    /* The exchange has ended, cleanly (0) or with an HTTP/2 error code. http2 no longer uses it. */
    void (*gone)(struct http2_exchange *exchange, uint32_t error_code);
    void *context;
};

/* Create a session, whose settings are its first output. Copies `owner`. The caller frees the
 * result. */
struct http2 *http2_new(bool is_server, const struct http2_owner *owner);

/* Call gone() for every exchange and free the session. Accepts NULL. */
void http2_free(struct http2 *session);

/* Handle received bytes. Return -EPROTO if the peer does not speak HTTP/2 or exceeds a rate; close
 * the connection then. The session handles lesser errors itself: see http2_is_over(). */
int http2_receive(struct http2 *session, struct bytes bytes);

/* Get the next bytes to send, borrowed until the next call on the session. Return false if there
 * are none now. */
bool http2_next(struct http2 *session, struct bytes *out);

bool http2_has_next(const struct http2 *session);

/* Return whether the session has ended: both sides have sent GOAWAY, or this side has because of an
 * error. */
bool http2_is_over(const struct http2 *session);

/* Return whether the peer has sent GOAWAY. Exchanges in progress may complete; new ones are
 * refused. */
bool http2_is_goaway(const struct http2 *session);

/* Client: start an exchange. Takes ownership of the contents of `body`, and copies `fields`. Return
 * -ESHUTDOWN, leaving `body` untouched, if the session accepts no more. */
int http2_request(struct http2 *session, struct http2_exchange *exchange,
                  const struct http2_field *fields, size_t field_count, struct buffer *body);

/* Server: respond with headers only. If the request is incomplete, the peer is told not to send the
 * rest. Does nothing if the exchange has ended. */
void http2_respond(struct http2_exchange *exchange, const struct http2_field *fields,
                   size_t field_count);

/* Server: respond with headers, body and trailers. Takes ownership of the contents of `body`.
 * `trailers` is borrowed until gone(). */
void http2_respond_body(struct http2_exchange *exchange, const struct http2_field *fields,
                        size_t field_count, struct buffer *body, const struct http2_field *trailers,
                        size_t trailer_count);

/* Cancel the exchange; gone() follows once the reset was sent. */
void http2_cancel(struct http2_exchange *exchange);

/* Send a PING, which the peer must answer. */
void http2_ping(struct http2 *session);

/* Send GOAWAY without an error. */
void http2_send_goaway(struct http2 *session);
