/*
 * Decides whether a TCP connection comes from the user who runs this process. The kernel knows who
 * created the client's socket (sock_diag(7)), if that is in this network namespace.
 */
#pragma once

#include <netinet/in.h>
#include <stdbool.h>

#define OWNER_REFUSAL "A lab serves only the user who started it, and root, on its own machine."

/* Return whether the peer of this connected IPv4 socket is this process's user, root, or the user
 * who started this process with sudo. A peer on another machine is none of them, and neither is one
 * that has closed its socket. Thread-safe. */
bool owner_is_peer(int fd);

/* Return whether this user is one of those three. */
bool owner_is_user(unsigned uid);

/* Return 0 if the kernel reports the users of sockets, or else -errno. */
int owner_check_support(void);

/* Like owner_is_peer(), for a UDP datagram: check the socket that would receive the reply. That
 * needs another kernel module (udp_diag), which the second function checks for. */
bool owner_is_sender(const struct sockaddr_in *sender, const struct sockaddr_in *receiver);
bool owner_knows_senders(void);
