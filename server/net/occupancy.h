/*
 * Counts a listener's connections by client, and chooses the one to close when there are too many.
 * The client that has most loses one, so nobody can keep others out. Until the listener is full, a
 * client such as a proxy may have any number.
 *
 * A client is an IPv4 address or an IPv6 /64 network. All other families count as one client.
 */
#pragma once

#include <stdatomic.h>
#include <stdbool.h>
#include <sys/socket.h>

#include "server/base/list.h"

enum { OCCUPANCY_BUCKETS = 256 };

/* A connection. It starts as all zeroes. */
struct occupant {
    atomic_bool is_idle; /* Closing it interrupts nothing. Any thread may set this. */

    struct occupancy_client *client; /* Private, like `link`. NULL while it is not counted. */
    struct list link;
};

/* It needs no cleanup once all occupants are removed. */
struct occupancy {
    unsigned count;
    struct list buckets[OCCUPANCY_BUCKETS];
};

void occupancy_init(struct occupancy *occupancy);

/* Return a number below OCCUPANCY_BUCKETS that is the same for all addresses of a client. */
size_t occupancy_bucket(const struct sockaddr *from);

/* Borrows `occupant` until it is removed. */
void occupancy_add(struct occupancy *occupancy, struct occupant *occupant,
                   const struct sockaddr_storage *from);
/* Accepts an occupant that is not counted. */
void occupancy_remove(struct occupant *occupant);

/* Remove and return the connection to close because `newest` was added: the oldest idle one of the
 * client that has most. If none is idle, that is its oldest if it has more than the client of
 * `newest`, and otherwise `newest` itself. */
struct occupant *occupancy_evict(struct occupancy *occupancy, struct occupant *newest);
