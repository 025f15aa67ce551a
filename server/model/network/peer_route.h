/*
 * How the tasks of two workers reach each other.
 */
#pragma once

#include <stdbool.h>

#include "proto/network.pb-c.h"

enum {
    OVERLAY_KEY_BYTES = 32,
};

enum peer_route_kind {
    PEER_ROUTE_DIRECT,  /* The two workers share a network segment. */
    PEER_ROUTE_OVERLAY, /* WireGuard. */
    /* No shared segment, and one has no overlay. The operator's routes may connect them. */
    PEER_ROUTE_EXTERNAL,
    PEER_ROUTE_BLOCKED, /* One requires the overlay, and the other has none. */
};

/* Return whether both workers can use the overlay. */
bool peers_have_overlay(const Network__Peer *a, const Network__Peer *b);

/* Return the kind of route between two workers. Symmetric in `a` and `b`. */
enum peer_route_kind peer_route_between(const Network__Peer *a, const Network__Peer *b);
