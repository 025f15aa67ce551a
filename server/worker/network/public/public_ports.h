/*
 * Ports on the worker's address that are forwarded to awsvpc tasks without a pool address.
 *
 * Such a port is only lent to the task. It is the container's own port number if that is free, and
 * a dynamic port otherwise. When a bridge or host task or a host program needs it later, the task
 * is moved to a dynamic port and its supervisor is notified. The port then stays reserved for as
 * long as the worker's network directory exists, so that it is still free when its owner restarts.
 *
 * `net` must be locked during all calls.
 */
#pragma once

#include "server/worker/network/network.h"
#include "server/worker/network/network_record.h"
#include "server/worker/network/public/public_record.h"

enum {
    PUBLIC_PORTS_MAX = 100, /* Per task. Each port is an element of the packet filter's maps. */
};

/* All users of ports on the worker's address. */
struct port_users {
    const struct worker_net *net;
    const struct records *records;
    const struct public_records *publics;
    bool has_balancer; /* Load balancer listeners may later use any port of the address. */
};

/* Add a binding on the record's address for each binding in `network`. A binding without a free
 * port is omitted, and the record's notice says so. */
void public_ports_lend(const struct port_users *users, const Supervise__Network *network,
                       Supervise__Public *public);

/* Reserve the fixed ports of a bridge or host task. Sets *out_any if it has any. */
int public_ports_reserve_fixed(const struct worker_net *net, const struct network_request *request,
                               const Supervise__Network *network, bool *out_any);

/* Reserve the lent ports on which host programs have started to listen. */
int public_ports_reserve_wanted(const struct port_users *users);

/* Move all tasks off reserved ports, and finish moves that a killed process left incomplete. On
 * RECORDS_REFUSED the caller frees *out_problem. */
int public_ports_move(const struct port_users *users, char **out_problem);
