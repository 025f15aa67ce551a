/*
 * A gRPC server on a uv loop: unary calls over HTTP/2, for any gRPC client.
 *
 * A call has a path and one message, and is answered with one message or a status, immediately or
 * much later (a long poll). The owner knows the paths, and answers an unknown one with
 * grpc_fail(call, GRPC_UNIMPLEMENTED, ...). The server itself refuses messages above
 * LIMIT_RPC_BYTES, compressed messages, more than LIMIT_RPC_STREAMS concurrent calls on a
 * connection, and requests that are not gRPC. When a call's grpc-timeout expires, the server
 * answers DEADLINE_EXCEEDED and drops the owner's response.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>
#include <uv.h>

#include "server/base/bytes.h"
#include "server/net/grpc/grpc.h"
#include "server/net/tls/tls.h"

struct grpc_server;
struct grpc_call;
struct stream;

struct grpc_server_config {
    const struct sockaddr_storage *listen; /* Copied. For port 0, see grpc_server_port(). */
    int socket;                            /* As in listener_config. */
    bool is_for_owner;                     /* Likewise. */
    struct tls_identity *tls;              /* As in listener_config; the protocol is TLS_RPC. */
    unsigned connections_max;              /* 0 means LIMIT_RPC_CONNECTIONS. */
    uint64_t keepalive_ms;                 /* 0 means GRPC_SERVER_KEEPALIVE_MS. */
    /* Time limit for clients without a certificate; 0 means GRPC_ANONYMOUS_MS. */
    uint64_t anonymous_ms;

    /* Called for each call, with "/package.Service/Method" and its message, both borrowed during
     * the callback. The callback takes ownership of `call` and must end it with exactly one
     * grpc_reply() or grpc_fail() on the loop's thread, now or at any later time, even after
     * grpc_server_close(). */
    void (*called)(void *context, struct grpc_call *call, const char *path, struct bytes message);

    /* Called when a worker has connected for a task (TLS_API). The callback takes ownership of the
     * open stream. If NULL, such connections are closed. */
    void (*tunnelled)(void *context, struct stream *stream);
    void (*on_backlog)(void *context); /* As in listener_config. */
    void *context;
};

/* Listen and serve. The caller closes *out. Errors: -EADDRINUSE, -EADDRNOTAVAIL, ... */
int grpc_server_open(uv_loop_t *loop, const struct grpc_server_config *config,
                     struct grpc_server **out);

/* Send GOAWAY, offer pending responses to the kernel, close the connections and free `server`.
 * called() is no longer called. closed(), which may be NULL, is called in a later iteration, when
 * all handles are closed. */
void grpc_server_close(struct grpc_server *server, void (*closed)(void *context), void *context);

uint16_t grpc_server_port(const struct grpc_server *server);

/* Return the identity in the client's certificate (borrowed), or NULL if it has none. Call this
 * only from within called(), or while the call is not gone. */
const struct identity *grpc_call_peer(const struct grpc_call *call);

/* Respond with a copy of `message`, and free `call`. The response is dropped if the client is
 * gone. */
void grpc_reply(struct grpc_call *call, struct bytes message);

/* Fail the call with a status other than GRPC_OK, and free it. Copies `text`. */
void grpc_fail(struct grpc_call *call, enum grpc_status status, const char *text);

/* Return whether nobody is waiting for the response any more: the client is gone, or the call was
 * cancelled or timed out. The call must still be ended. */
bool grpc_call_is_gone(const struct grpc_call *call);
