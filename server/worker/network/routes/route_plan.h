/*
 * Plans how a worker reaches the tasks on other hosts. The plan depends only on the network map, so
 * both ends make the same choice.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/network.pb-c.h"
#include "server/base/scope.h"
#include "server/model/network/peer_route.h"
#include "server/model/network/port_ranges.h"
#include "server/model/network/subnet_set.h"
#include "server/worker/network/routes/interfaces.h"

/* The IPv4 addresses at which a host is reached: its worker's address, and those of the
 * listeners whose ports the map has. */
struct machine_addresses {
    uint32_t *list;
    size_t count;
    bool is_guarded; /* Security groups protect some of its ports. */
    /* The ports of its tasks and listeners at its worker's address, sorted and disjoint. Empty if
     * the worker's address is not IPv4, or the map has no ports of it. */
    struct port_ranges ports;
};

struct peer_route {
    const Network__Peer *peer;
    struct cidr address; /* The peer's address. */
    enum peer_route_kind kind;
    struct machine_addresses machine;
    bool is_tried;  /* The route is direct, but a tunnel is set up to find out whether it works. */
    bool is_manual; /* The operator has a route into its subnet; see route_plan_mark_manual(). */
};

/* Tasks' calls to these ports at the address `shared` go to `node` (redirects.h). */
struct redirect {
    uint32_t shared, node;
    struct port_range ports;
    bool is_udp;
};

struct route_plan {
    uint32_t subnet; /* This worker's subnet; `machine` is its host. */
    struct machine_addresses machine;
    bool is_overlay_only;    /* No worker of this host has routes outside the overlay. */
    struct peer_route *list; /* In the order of the peers. */
    size_t count;
    struct redirect *redirects;
    size_t redirect_count;
};

bool machine_has_address(const struct machine_addresses *machine, uint32_t address);

/* Find the subnets that tasks must not use because they overlap the workers' own networks. */
void subnets_of_machines(const Network__Map *map, struct subnet_set *out);

/* Plan routes from `own` to all peers that have a subnet and whose address is not in
 * `local_addresses`. *out borrows from the map. */
void route_plan_build(const Network__Map *map, const Network__Peer *own,
                      const struct interface_addresses *local_addresses, struct route_plan *out);
void route_plan_free(struct route_plan route_plan);
SCOPED(struct route_plan, route_plan_free);

/* Add ports of this worker's tasks that the map may not have yet. */
void route_plan_add_ports(struct route_plan *route_plan, const struct port_ranges *ports);

/* Mark the routes to these subnets as manually configured. */
void route_plan_mark_manual(struct route_plan *route_plan, const struct subnet_set *manual);

/* Return the route to the worker with this seq, or NULL. */
struct peer_route *route_plan_find(const struct route_plan *route_plan, uint64_t seq);

size_t route_plan_count(const struct route_plan *route_plan, enum peer_route_kind kind);

/* Return whether awsvpc tasks keep their source address when they connect to the peer's host. They
 * do if it has a route back. If it may have none, they still do where security groups protect it,
 * because they would otherwise be admitted as the host that they run on. */
bool peer_route_keeps_sources(const struct peer_route *peer_route);

/* Return whether the overlay is configured for the peer. */
bool peer_route_has_tunnel(const struct peer_route *peer_route);

/* Return whether the two hosts may call each other's `ports` only through the overlay. */
bool peer_route_protects_ports(const struct route_plan *route_plan,
                               const struct peer_route *peer_route);
