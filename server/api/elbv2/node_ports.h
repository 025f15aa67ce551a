/*
 * Lists the addresses and ports at which the connected nodes should serve listeners.
 */
#pragma once

#include "server/api/elbv2/tables.h"

struct node_port {
    const State__LoadBalancer *balancer;
    const State__Worker *worker;
    const char *address;
    uint32_t port;
    bool is_udp;
    bool is_shared;  /* The address moves between nodes, and is listed for each of them. */
    bool is_guarded; /* Security groups decide who may connect. */
};

/* The port and its pointers are borrowed during the call. */
typedef void node_port_visitor(void *context, const struct node_port *port);

int node_ports_visit(struct txn *txn, node_port_visitor *visit, void *context);
