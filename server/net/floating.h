/*
 * What a machine's manager and worker both need to know about a floating address: whether the
 * machine holds it, and whether a manager serves at it. Addresses are IPv4, as text.
 */
#pragma once

#include <net/if.h>
#include <stdbool.h>
#include <sys/socket.h>

/* Where a floating address belongs on this machine. */
struct floating_site {
    char interface[IF_NAMESIZE]; /* The one whose network contains it; "" if there is none. */
    bool is_held;     /* An interface has it as a /32, which is how keepalived adds it. */
    bool is_reserved; /* It is a fixed address of this machine, or its network's first or last. */
};

int floating_locate(const char *address, struct floating_site *out);

/* Listen at an address that another machine may hold at the moment. `type` is SOCK_STREAM or
 * SOCK_DGRAM. The caller closes *out, which is non-blocking and has SO_REUSEADDR. */
int floating_listen(const struct sockaddr_storage *at, int type, int *out);

/* A manager offers its API at an address by listening on an abstract Unix socket, so the offer ends
 * with its process. It must call floating_offer_renew() several times a second, or else the backlog
 * fills up and the offer lapses too. The caller closes *out. */
int floating_offer(const char *address, int *out);
void floating_offer_renew(int offer);

/* Return whether a manager in this network namespace offers its API at the address. */
bool floating_is_offered(const char *address);
