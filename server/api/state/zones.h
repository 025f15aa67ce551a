/*
 * The zones that have workers. Zones are not declared: a zone exists once it has a worker.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "server/base/scope.h"
#include "storage/env/env.h"

/* A sorted set of names. Initialize it with zeros. */
struct zones {
    char **names;
    size_t count;
};

void zones_add(struct zones *zones, const char *name);
bool zones_have(const struct zones *zones, const char *name);
void zones_fini(struct zones *zones);

/* The zones that have a connected load balancer node (server/model/balancing/node_addresses.h). */
struct node_zones {
    struct zones any;
    struct zones ipv6; /* Zones with a node that has an IPv6 address. */
};

void node_zones_fini(struct node_zones *zones);

/* Add the zones of all workers that are not INACTIVE. `out_balancing` may be NULL. */
int zones_read(struct txn *txn, struct zones *out, struct node_zones *out_balancing);

static inline void zones_fini_scoped(struct zones *zones)
{
    zones_fini(zones);
}
