/*
 * Inserts a relay (server/lab/network/nodes/relay.h) into connections as they are established, and
 * applies the current conditions to them.
 *
 * The caller's own socket is connected to a port that drops every SYN, so it waits as it would for
 * a distant machine. When the callee has accepted and the round-trip time has passed, a socket
 * bound to that same port connects to the caller's. TCP treats this as a simultaneous open, and
 * both become established at once.
 */
#pragma once

#include <stddef.h>
#include <sys/types.h>
#include <uv.h>

#include "server/lab/network/conditions/conditions.h"
#include "server/lab/network/processes/dead_sockets.h"
#include "server/lab/network/processes/endpoint.h"

enum { SWITCHBOARD_WIRES_MAX = 1 << 16 };

/* An intercepted connect(). */
struct switchboard_call {
    int socket;    /* Our copy of the unconnected TCP socket. */
    pid_t process; /* The process that has the original socket. */
    int number;    /* The socket's descriptor number in that process. */
    union endpoint target;
    const struct traffic_peer *caller, *callee;
    bool refuses_aws;     /* Reset the connection if its client names one of AWS's hosts. */
    bool has_own_network; /* The socket is in another network namespace. */
};

struct switchboard;

/* Takes ownership of `conditions`, even on failure. Borrows `dead`, and `is_off` with an element
 * for each node, permanently. *out is never freed. */
int switchboard_open(uv_loop_t *loop, struct conditions *conditions, struct dead_sockets *dead,
                     const bool *is_off, struct switchboard **out);

/* Borrows `call`. Returns 0 if the socket is connecting, a positive errno that the call must fail
 * with, or -errno if the socket cannot be relayed and is unchanged. */
int switchboard_connect(struct switchboard *board, const struct switchboard_call *call);

/* Get the address that the program connected this socket to. Returns false if it is not relayed. */
bool switchboard_peer(const struct switchboard *board, int socket, union endpoint *out);

/* Takes ownership of `conditions`. They also apply to open connections. */
void switchboard_set(struct switchboard *board, struct conditions *conditions);

/* Call when `is_off` has changed. Open connections with a machine that is off become dead sockets,
 * and new ones wait. */
void switchboard_update_power(struct switchboard *board);

/* The result is valid until switchboard_set(). */
const struct conditions *switchboard_conditions(const struct switchboard *board);

/* Reset the open connections that these conditions would cut. Returns how many. */
size_t switchboard_reset(struct switchboard *board, const struct conditions *which);

/* Return to how many connections the rules with this key have applied, at least. For an HTTP fault,
 * requests are counted instead. */
size_t switchboard_touched(const struct switchboard *board, unsigned key);

/* Add a connection to that number. */
void switchboard_count(struct switchboard *board, unsigned key);
