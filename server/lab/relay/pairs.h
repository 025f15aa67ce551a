/*
 * State shared by all connections from one peer to another: their bandwidth.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "server/lab/traffic/conditions.h"

struct pair {
    struct traffic_peer from, to;
    uint64_t busy_us; /* See server/lab/links/flow.h. */
    size_t user_count;
};

/* All zeroes initially, and again once all pairs are released. */
struct pairs {
    void *tree;
};

/* The result is valid until pairs_release(). */
struct pair *pairs_acquire(struct pairs *pairs, const struct traffic_peer *from,
                           const struct traffic_peer *to);
void pairs_release(struct pairs *pairs, struct pair *pair);
