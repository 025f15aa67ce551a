/*
 * Deletes the conntrack entries that tie a virtual address to a task that has left it. Uses netlink
 * because it runs for every task of a worker, where the conntrack program would be too slow.
 */
#pragma once

#include "server/worker/network/network_sockets.h"
#include "server/worker/network/routes/netlink.h"
#include "server/worker/network/virtual/virtual_rules.h"

/* Delete the stale flows in this thread's network namespace. A connection whose flow is deleted is
 * reset when it next sends something, or at once if its service is routed. */
int virtual_flows_prune(const struct virtual_client *client);

/* A TCP connection to a virtual address, as its socket shows it. */
struct virtual_connection {
    uint32_t source, called;
    uint16_t source_port, called_port;
};

struct virtual_connection virtual_connection_of(const struct tcp_socket *socket);

/* Find the address that the connection is translated to, or return -ENOENT. `netlink` is a socket
 * of its namespace, on the bus NETLINK_NETFILTER. */
int virtual_flow_find(struct netlink *netlink, const struct virtual_connection *connection,
                      uint32_t *out_reached);
