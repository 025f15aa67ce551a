/*
 * A gRPC client on a uv loop: one connection with any number of unary calls.
 *
 * It does not reconnect. When the connection ends, all calls fail with UNAVAILABLE and closed() is
 * called; the owner then closes this client and may open another. Calls can be made immediately;
 * they are sent once the connection is open.
 */
#pragma once

#include <stdint.h>
#include <sys/socket.h>
#include <uv.h>

#include "server/base/bytes.h"
#include "server/net/grpc/grpc.h"
#include "server/net/tls/tls.h"

struct grpc_client;

struct grpc_client_config {
    struct sockaddr_storage to;
    const struct sockaddr_storage *source; /* Local address (port 0), or NULL. Copied. */
    uint64_t connect_timeout_ms;           /* 0 means STREAM_DEAD_MS. */
    const struct tls_dial *tls; /* This and the next field are as in stream_connect_config. */
    uint64_t handshake_ms;      /* Timeout of the handshake. */
    uint64_t keepalive_ms;      /* 0 means GRPC_CLIENT_KEEPALIVE_MS. */

    /* The connection has ended: refused, reset, timed out (-ETIMEDOUT), or closed by the server
     * (-ESHUTDOWN after a GOAWAY, otherwise STREAM_EOF). Called at most once, not after
     * grpc_client_close(), and never from within the owner's own calls. May be NULL. `text` is the
     * reason, borrowed. */
    void (*closed)(void *context, int reason /* -errno */, const char *text);
    void *context;
};

/* Receives the result of a call. With GRPC_OK, `reply` is the response and `text` is empty.
 * Otherwise `text` is the server's reason and `reply` is empty. Both are borrowed during the
 * callback. */
typedef void grpc_called_fn(void *context, enum grpc_status status, const char *text,
                            struct bytes reply);

/* Start connecting. The caller closes *out. */
int grpc_client_open(uv_loop_t *loop, const struct grpc_client_config *config,
                     struct grpc_client **out);

/* Call "/package.Service/Method". Copies `path` and `message`. done() is called exactly once, never
 * from within this function. Its statuses include DEADLINE_EXCEEDED after timeout_ms (0 for no
 * limit), UNAVAILABLE if the connection is lost, UNAUTHENTICATED if one side rejects the other's
 * certificate, and RESOURCE_EXHAUSTED if the server is overloaded. */
void grpc_client_call(struct grpc_client *client, const char *path, struct bytes message,
                      uint64_t timeout_ms, grpc_called_fn *done, void *context);

/* Replace the configuration's keepalive_ms. It must not be 0. */
void grpc_client_set_keepalive(struct grpc_client *client, uint64_t keepalive_ms);

/* Close and free `client`. Pending calls end with CANCELLED in a later loop iteration; after the
 * last one there are no more callbacks. */
void grpc_client_close(struct grpc_client *client);
