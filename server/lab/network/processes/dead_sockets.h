/*
 * Keeps the sockets of machines without power open and silent
 * (docs/dev/decisions/0100-connect-is-intercepted.md).
 *
 * When a process is killed, the kernel closes its connections and refuses new ones. A dead machine
 * does neither. So the relay holds a copy of each socket, and makes it drop every packet
 * (IP_MINTTL). That reaches all peers, also those without a tap, and needs no root.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>
#include <uv.h>

#include "server/lab/network/processes/endpoint.h"

struct dead_sockets;

/* The result is never freed. */
struct dead_sockets *dead_sockets_new(uv_loop_t *loop);

/* Stop a process and its descendants with SIGSTOP, and hold their TCP and UDP sockets in this
 * network namespace. They are closed, with a reset, when the node's power returns. */
void dead_sockets_seize(struct dead_sockets *dead, size_t node, pid_t root);

/* Hold the relay's own end of a connection to the node. Takes ownership of `fd`. Like a restarted
 * machine, it resets the connection only when the power is back and the peer has sent something.
 * `called` is the address that the peer passed to connect(), or NULL if the node was the caller. */
void dead_sockets_add(struct dead_sockets *dead, size_t node, int fd, const union endpoint *called);

/* If `caller` is the other end of such a connection, find the address that it called. */
bool dead_sockets_called(const struct dead_sockets *dead, int caller, union endpoint *out);

/* The node's power has returned. */
void dead_sockets_revive(struct dead_sockets *dead, size_t node);

/* Free an address that another machine is about to bind. Connections stay if the new socket has
 * SO_REUSEADDR, which `may_reuse` says. */
void dead_sockets_yield(struct dead_sockets *dead, int protocol, union endpoint at, bool may_reuse);

/* Close the connections whose peer had this address, because a new socket has it now. */
void dead_sockets_forget_peer(struct dead_sockets *dead, union endpoint peer);
