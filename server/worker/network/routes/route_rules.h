/*
 * Generates the nft commands for the routes to other hosts.
 */
#pragma once

#include "server/base/bytes.h"
#include "server/worker/network/network_subnet.h"
#include "server/worker/network/routes/route_plan.h"

/* Append commands that fill the sets peer_subnets and peer_addresses in the worker's own table
 * (network_rules.h): the destinations that its tasks reach without masquerading. They also
 * set the source address of bridge containers' calls to other hosts. */
void route_rules_write_peers(const struct worker_net *net, const struct route_plan *plan,
                             struct buffer *out);

/* Append commands that create or replace the table `inet cais7-203-routes`, which exists even
 * without tasks. It ensures that:
 *
 *   * Overlay traffic is neither sent nor accepted on another path, even while the overlay is
 *     down. Traffic from the overlay can only reach this worker.
 *   * Containers reach other hosts through the overlay. Hosts reach each other's published ports
 *     and listeners only through it, and everything else outside it, so that managers and
 *     operators do not depend on it. Replies return the way that the request came.
 *   * Containers' calls to shared addresses go to a node's own (redirects.h).
 *   * The overlay does not change the source address that a host sees.
 *   * TCP segments fit the overlay's MTU.
 *   * Other hosts and their tasks cannot reach this host's programs at its gateway address.
 *
 * `port` is the overlay's, or 0. */
void route_rules_write_table(const struct worker_net *net, uint16_t port,
                             const struct route_plan *plan, struct buffer *out);

/* Append commands that remove the table. They succeed if it does not exist. */
void route_rules_write_removal(const struct worker_net *net, struct buffer *out);

/* Return whether the table is in the kernel. Someone may have flushed all rules. */
bool route_rules_exist(const char *bridge);
