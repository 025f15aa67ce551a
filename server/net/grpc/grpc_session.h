/*
 * The server side of gRPC on one connection, without I/O: turns the exchanges of an HTTP/2 session
 * into calls. grpc_server.c connects it to a socket; tests feed it bytes.
 */
#pragma once

#include <stdint.h>

#include "server/base/bytes.h"
#include "server/net/grpc/grpc_server.h"
#include "server/net/grpc/http2.h"

struct grpc_session;

enum {
    /* For receiving a request, and for the client to read the response. */
    GRPC_IO_TIMEOUT_MS = 30000,
};

struct grpc_session_owner {
    /* As in grpc_server_config; called only by grpc_session_process(). */
    void (*called)(void *context, struct grpc_call *call, const char *path, struct bytes message);

    /* The HTTP/2 session has something to send. Called from within grpc_reply() and grpc_fail(), so
     * send it later. */
    void (*answered)(void *context);

    /* Return the client's identity, for grpc_call_peer(). May be NULL. */
    const struct identity *(*peer)(void *context);
    void *context;
};

/* Copies `owner`. The caller frees the result. */
struct grpc_session *grpc_session_new(const struct grpc_session_owner *owner);

/* Calls that the owner has not ended yet live on without a connection. Accepts NULL. */
void grpc_session_free(struct grpc_session *session);

/* Return the HTTP/2 session (borrowed), to feed and send from. Call grpc_session_process()
 * afterwards. */
struct http2 *grpc_session_http2(struct grpc_session *session);

/* Pass received calls to the owner, and end overdue ones. Return when to call this again, on the
 * clock of `now_ms`, or UINT64_MAX for when bytes arrive. The session must not be freed from within
 * called(). */
uint64_t grpc_session_process(struct grpc_session *session, uint64_t now_ms);

/* Deliver no more calls, because the connection will be closed. For use within called(). */
void grpc_session_stop(struct grpc_session *session);
