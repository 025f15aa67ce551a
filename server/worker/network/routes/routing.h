/*
 * A worker's routes and routing rules in the kernel. They use protocol 202, and a metric and tables
 * derived from the worker's subnet. This tells them apart from those of the operator and of other
 * workers on the host, which are never touched.
 *
 *   main table     peers' subnets, for the host's own packets; their source is the gateway
 *   subnet table   the same, for packets from the worker's subnet or addresses: each worker on
 *                  a host has its own overlay, and peers accept its packets only from that one
 *   machine table  the addresses of peers behind the overlay, for packets that have ROUTING_MARK
 *                  (route_rules.h). The worker whose subnet or address is their source goes first
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/worker/network/routes/route_plan.h"

enum {
    ROUTING_MARK = 0x10000000, /* Packet mark bit that selects the machine table. */
};

/* A route or, with is_rule, a rule that sends packets from `block` to `table`. Entries are compared
 * as bytes, so the struct has no padding. */
struct routing_entry {
    struct cidr block;
    bool is_rule;
    uint8_t unused;
    uint32_t table;
    int device;
    uint8_t via[16], source[16]; /* In the address family of `block`. All 0: none. */
};

struct routing {
    struct routing_entry *list;
    size_t count;
};

void routing_free(struct routing routing);
SCOPED(struct routing, routing_free);

/* Read the entries of the worker with this subnet, and the set of subnets that have manually added
 * routes. Call routing_free() on *out even after a failure. */
int routing_read(struct netlink *netlink, uint32_t subnet, struct routing *out,
                 struct subnet_set *out_manual);

/* Open a socket that is notified of changes of routes and rules. The caller closes *out. */
int routing_watch_open(struct netlink **out);

/* Return whether an entry of any worker may have been removed since the last call, as
 * systemd-networkd does with entries that it has not created. Never blocks. */
bool routing_watch_saw_removal(struct netlink *watch);

struct routing_devices {
    int segment, overlay; /* Interface indexes. 0: none, so no routes use it. */
    bool has_ipv6;
};

/* Build the entries that `plan` needs. */
void routing_build_entries(const struct route_plan *plan, const struct routing_devices *devices,
                           struct routing *out);

/* Change the kernel's entries from `current` to `wanted`, and sort both. Continues after an entry
 * fails. Return NULL, or the first error message, which the caller frees. */
char *routing_change(struct netlink *netlink, uint32_t subnet, struct routing *current,
                     struct routing *wanted);
