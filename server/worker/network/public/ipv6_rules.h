/*
 * Generates the IPv6 nftables rules for a worker's bridge, in a table with the same name as the
 * IPv4 one (network_rules.h). They block the same destinations, and masquerade traffic that leaves
 * the cluster.
 */
#pragma once

#include "proto/supervise.pb-c.h"
#include "server/base/bytes.h"
#include "server/worker/network/network_subnet.h"

/* Append the nft commands that create or replace the table, and those that refill its sets. `apis`
 * may be NULL. For the format of `listeners`, see network_listeners.h. */
void ipv6_rules_write_table(const struct worker_net *net, struct buffer *out);
void ipv6_rules_write_sets(const struct worker_net *net, const Supervise__Apis *apis,
                           const char *listeners, struct buffer *out);
void ipv6_rules_write_tasks(const struct worker_net *net, Supervise__Network *const *networks,
                            size_t count, struct buffer *out);

/* Append commands that remove the table. They succeed if it does not exist. */
void ipv6_rules_write_removal(const struct worker_net *net, struct buffer *out);
