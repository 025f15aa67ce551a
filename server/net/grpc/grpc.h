/*
 * gRPC's wire format over HTTP/2, without a connection: statuses, timeouts, percent-encoded
 * strings, and the five-byte prefix of each message. Pure.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/bytes.h"

/* Numbers and meanings are gRPC's. */
enum grpc_status {
    GRPC_OK = 0,
    GRPC_CANCELLED = 1,
    GRPC_UNKNOWN = 2,
    GRPC_INVALID_ARGUMENT = 3,
    GRPC_DEADLINE_EXCEEDED = 4,
    GRPC_NOT_FOUND = 5,
    GRPC_ALREADY_EXISTS = 6,
    GRPC_PERMISSION_DENIED = 7,
    GRPC_RESOURCE_EXHAUSTED = 8,
    GRPC_FAILED_PRECONDITION = 9,
    GRPC_ABORTED = 10,
    GRPC_OUT_OF_RANGE = 11,
    GRPC_UNIMPLEMENTED = 12,
    GRPC_INTERNAL = 13,
    GRPC_UNAVAILABLE = 14,
    GRPC_DATA_LOSS = 15,
    GRPC_UNAUTHENTICATED = 16,
};

enum {
    GRPC_HEAD = 5,          /* Compression flag and length before a message. */
    GRPC_TIMEOUT_TEXT = 12, /* Space for a grpc-timeout and its NUL. */
    GRPC_TEXT_MAX = 1024,   /* Max decoded length of a grpc-message; longer ones are truncated. */

    /* After this much silence a PING is sent; after as much again the connection is closed. Clients
     * want to know quickly that their server is gone. Servers wait longer: Google's clients respond
     * slowly when idle, and TCP itself detects a dead host STREAM_DEAD_MS after data was sent. */
    GRPC_CLIENT_KEEPALIVE_MS = 2000,
    GRPC_SERVER_KEEPALIVE_MS = 30000,

    /* How long a client without a certificate may stay connected: enough to request one. */
    GRPC_ANONYMOUS_MS = 15000,
};

/* Return a name such as "UNAVAILABLE", or "UNKNOWN" for an invalid status. */
const char *grpc_status_name(int status);

/* Return the status of a response without grpc-status, from a gateway's HTTP status or from the
 * HTTP/2 error code that ended the stream. */
enum grpc_status grpc_status_from_http(int http_status);
enum grpc_status grpc_status_from_reset(uint32_t error_code);

/* Parse grpc-status; GRPC_UNKNOWN if it is invalid. */
enum grpc_status grpc_status_parse(struct bytes value);

/* Return whether this is gRPC's content type for protobuf messages:
 * application/grpc[+proto][;...]. */
bool grpc_content_type_is_supported(struct bytes value);

/* Parse a grpc-timeout ("1500m") to ms, rounded up. Return false if it is invalid. */
bool grpc_timeout_parse(struct bytes value, uint64_t *out_ms);
void grpc_timeout_format(uint64_t ms, char out[GRPC_TIMEOUT_TEXT]);

/* Append a string encoded for grpc-message: printable ASCII as is, the rest percent-encoded. */
void grpc_text_encode(struct buffer *buffer, const char *text);

/* Append a decoded grpc-message, up to GRPC_TEXT_MAX bytes. Invalid escapes are kept; NUL becomes
 * '?'. */
void grpc_text_decode(struct buffer *buffer, struct bytes value);

enum grpc_message_outcome {
    GRPC_MESSAGE_COMPRESSED = 1, /* Compressed messages are never accepted. */
    GRPC_MESSAGE_TOO_LARGE,      /* Longer than LIMIT_RPC_BYTES. */
    GRPC_MESSAGE_SECOND,         /* There is more than one message: not a unary call. */
};

/* The single message of a request or response, while it is being received. Zero-initialize before
 * use. */
struct grpc_message {
    struct buffer pending;
};

void grpc_message_fini(struct grpc_message *message);

/* Add a copy of `bytes`, which may be split anywhere. Allocates for what was received, not for the
 * announced length. */
int grpc_message_feed(struct grpc_message *message, struct bytes bytes);

/* Return whether the message is complete; *out then points into it. */
bool grpc_message_is_complete(const struct grpc_message *message, struct bytes *out);

/* Append a copy of `message` with its five-byte prefix. It must not exceed LIMIT_RPC_BYTES. */
void grpc_message_append(struct buffer *buffer, struct bytes message);

static inline void grpc_message_fini_scoped(struct grpc_message *message)
{
    grpc_message_fini(message);
}
