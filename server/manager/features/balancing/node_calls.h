/*
 * The long-polling Balance calls from load balancer nodes to the leader (proto/balancer.proto). A
 * call is answered when the node's configuration has changed, or after a timeout. The nodes'
 * reports about their targets go into the log if they change something (verdicts.h).
 *
 * The calls are handled on the worker RPC thread. The tables are scanned on another (node_scan.h)
 * after something was applied or reported, and less often the longer a scan takes.
 */
#pragma once

#include <stdbool.h>
#include <uv.h>

#include "server/base/bytes.h"
#include "server/consensus/core/core.h"
#include "server/net/grpc/grpc_server.h"

struct address_reports;
struct node_calls;

struct node_calls_config {
    struct core *core;                 /* Borrowed until node_calls_close(), like `env`. */
    struct env *env;                   /* The tables, read only. */
    struct group_traffic *traffic;     /* Receives the nodes' traffic counts; may be NULL. */
    struct address_reports *addresses; /* Receives their floating addresses; may be NULL. */
};

int node_calls_open(uv_loop_t *loop, const struct node_calls_config *config,
                    struct node_calls **out);

/* Handle a worker's call and take ownership of it. Returns false, without taking it, if the call is
 * for another handler. */
bool node_calls_handle(struct node_calls *calls, struct grpc_call *call, const char *path,
                       struct bytes message);

/* Report that the tables or the leader have changed. */
void node_calls_notify(struct node_calls *calls);

/* Fail every call and free `calls`; the loop must keep running until that is done. Accepts NULL. */
void node_calls_close(struct node_calls *calls);
