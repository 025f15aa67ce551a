/*
 * The worker RPC thread. It keeps TLS, gRPC, protobuf, HTTP/2 and the signing of worker
 * certificates off the core's thread. Each call becomes a struct rpc for the core, and its response
 * comes back through a queue.
 *
 * A worker may act only for itself: the request must name the worker in the connection's
 * certificate. Without a certificate, it can only request its first one, with a join token.
 */
#pragma once

#include <sys/socket.h>

#include "server/consensus/core/core.h"
#include "server/manager/features/logs/log_service.h"
#include "server/manager/impair/pause_gate.h"
#include "server/manager/remote/remote.h"
#include "server/manager/remote/task_api.h"
#include "server/net/tls/tls.h"

struct rpc_server;

struct rpc_server_config {
    struct core *core;
    const struct sockaddr_storage *listen; /* Copied. For port 0, see rpc_server_port(). */
    int socket;                            /* As in listener_config. */
    bool is_for_owner;                     /* Likewise. */

    /* This manager's TLS files; copied. If NULL, there is no TLS and workers are not
     * authenticated. */
    const struct tls_files *files;
    /* Cluster name for the certificates that it signs. Borrowed until the server is closed, like
     * the fields below. */
    const char *cluster;
    int64_t certificate_life_s;
    /* The tables, read only; they hold the secret for passes (net/tls/tls_psk.h). If NULL, there
     * are no passes. */
    struct env *env;
    struct group_traffic *traffic;                    /* As in node_calls_config. */
    struct address_reports *addresses;                /* Likewise. */
    struct usages *usages;                            /* For shutdowns; may be NULL. */
    struct live_managers *managers;                   /* For DNS; may be NULL. */
    struct unreachable *unreachable;                  /* The same. */
    const struct remote_broker_config *remote_broker; /* Copied. NULL disables operator sessions. */
    struct log_service *logs;      /* Receives tasks' logs; NULL if this manager stores none. */
    struct pause_gate *pause_gate; /* Can pause the thread; may be NULL. */
    const char *zone;              /* This manager's zone. */
    /* For tasks' connections to the API. Copied. If NULL, such connections are closed. */
    const struct task_api_server *api;
};

/* Listen and start the thread. The caller closes *out. Fails with -EADDRINUSE or similar, or with
 * -EUCLEAN if the TLS files are invalid. */
int rpc_server_open(const struct rpc_server_config *config, struct rpc_server **out);

/* Present a new certificate in future handshakes. Copies `files`. Call from one thread at a
 * time. */
void rpc_server_renew(struct rpc_server *server, const struct tls_files *files);

/* Report that the visible tables or the leader have changed. Thread-safe. */
void rpc_server_notify(struct rpc_server *server);

/* Stop and free the server. Call after core_stop(), which has answered every call. */
void rpc_server_close(struct rpc_server *server);

uint16_t rpc_server_port(const struct rpc_server *server);

/* Return the broker for other managers' Relay frames, or NULL. It is valid until
 * rpc_server_close(). */
struct remote_broker *rpc_server_broker(const struct rpc_server *server);
