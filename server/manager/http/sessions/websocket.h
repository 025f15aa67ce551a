/*
 * The server's side of a WebSocket (RFC 6455), without extensions. There is no I/O.
 */
#pragma once

#include "server/base/bytes.h"

enum { WEBSOCKET_MAX_BYTES = 0xffff }; /* One message, in either direction. */

enum websocket_outcome {
    WEBSOCKET_PARTIAL = 1, /* No whole message yet. */
    WEBSOCKET_CLOSED = 2,  /* The client has closed it, or violated the protocol. */
};

/* A zeroed one is new. */
struct websocket {
    struct buffer in; /* The caller appends what it receives. */
    size_t at;
    struct buffer message;
    bool is_fragmented;
};

/* Append the Sec-WebSocket-Accept for a Sec-WebSocket-Key. */
void websocket_accept(const char *key, struct buffer *out);

/* Get the next text or binary message, borrowed until the next call. Appends pongs to `replies`. */
int websocket_next(struct websocket *websocket, struct buffer *replies, struct bytes *out);

/* Append a binary message. */
void websocket_append(struct bytes message, struct buffer *out);

void websocket_fini(struct websocket *websocket);
