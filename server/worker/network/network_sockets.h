/*
 * Lists and aborts the TCP sockets of a network namespace, through sock_diag(7). `netlink` is a
 * socket of that namespace, on the bus NETLINK_SOCK_DIAG.
 */
#pragma once

#include <linux/inet_diag.h>
#include <netinet/tcp.h>

#include "server/base/bytes.h"
#include "server/worker/network/routes/netlink.h"

enum {
    /* The states of a connection that its program can still use. */
    SOCKETS_LIVE =
        1 << TCP_ESTABLISHED | 1 << TCP_CLOSE_WAIT | 1 << TCP_FIN_WAIT1 | 1 << TCP_FIN_WAIT2,
};

struct tcp_socket {
    struct inet_diag_msg diag;
    uint32_t silent_ms; /* Time since the peer last sent data or an acknowledgement. */
};

/* Append a struct tcp_socket for each socket of either family whose state has a bit in `states`. */
int sockets_list(struct netlink *netlink, uint32_t states, struct buffer *out);

/* Reset the connection: its program gets ECONNABORTED. Adds 1 to *count, unless the socket is gone
 * already. Returns -EOPNOTSUPP if the kernel lacks CONFIG_INET_DIAG_DESTROY. */
int socket_abort(struct netlink *netlink, const struct tcp_socket *socket, size_t *count);
