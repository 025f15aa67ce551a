/*
 * A gRPC server on a uv loop: unary calls over HTTP/2, for any gRPC client.
 *
 * A call has a path and one message, and is answered by one message or a status, at once or much
 * later (a long poll). The owner knows the paths, and answers an unknown one by grpc_fail(call,
 * GRPC_UNIMPLEMENTED, ...). The server itself refuses messages beyond LIMIT_RPC_BYTES, compressed
 * ones, more than LIMIT_RPC_STREAMS calls at a time on a connection, and requests that are not
 * gRPC. When a call's grpc-timeout is over, it answers DEADLINE_EXCEEDED, and the owner's answer is
 * dropped.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>
#include <uv.h>

#include "proto/base/bytes.h"
#include "server/net/grpc/grpc.h"
#include "server/net/tls/tls.h"

struct grpc_server;
struct grpc_call;
struct stream;

struct grpc_server_config {
    const struct sockaddr_storage *listen; /* Copies. Port 0: see grpc_server_port(). */
    int socket;                            /* As in listener_config. */
    struct tls_identity *tls;              /* As in listener_config; the protocol is TLS_RPC. */
    unsigned connections_max;              /* 0: LIMIT_RPC_CONNECTIONS. */
    uint64_t keepalive_ms;                 /* 0: GRPC_SERVER_KEEPALIVE_MS. */
    uint64_t stranger_ms; /* Time for clients without a certificate; 0: GRPC_STRANGER_MS. */

    /* A call has arrived, with "/package.Service/Method" and its message, both borrowed during the
     * callback. Gives call: end it by exactly one of grpc_reply() and grpc_fail(), now or at any
     * later time, even after grpc_server_close(), on the loop's thread. */
    void (*called)(void *context, struct grpc_call *call, const char *path, struct bytes message);

    /* A worker has connected for a task (TLS_API). Gives its stream, which is open. NULL: such
     * connections are closed. */
    void (*tunnelled)(void *context, struct stream *stream);
    void *context;
};

/* Listen and serve. Gives *out. -EADDRINUSE, -EADDRNOTAVAIL, ... */
int grpc_server_open(uv_loop_t *loop, const struct grpc_server_config *config,
                     struct grpc_server **out);

/* Stop: sends GOAWAY, offers pending answers to the kernel, and closes the connections. Takes
 * server. called() is not called any more; closed(), which may be NULL, is called in a later
 * iteration, when all handles are closed. */
void grpc_server_close(struct grpc_server *server, void (*closed)(void *context), void *context);

uint16_t grpc_server_port(const struct grpc_server *server);

/* The identity in the client's certificate; NULL: it has none. Only from within called(), or while
 * the call is not gone. Borrows. */
const struct identity *grpc_call_peer(const struct grpc_call *call);

/* Answer. Takes call, copies message. Dropped if the client has gone. */
void grpc_reply(struct grpc_call *call, struct bytes message);

/* Fail the call with a status other than GRPC_OK. Takes call, copies text. */
void grpc_fail(struct grpc_call *call, enum grpc_status status, const char *text);

/* Whether nobody waits for the answer any more: the client has gone, or the call was cancelled or
 * timed out. The call must be ended all the same. */
bool grpc_call_is_gone(const struct grpc_call *call);
