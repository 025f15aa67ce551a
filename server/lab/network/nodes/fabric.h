/*
 * The lab's network: relays all connections between nodes, and applies the configured faults.
 *
 * It listens on the managers' proxy addresses (layout.h), identifies the caller by its source
 * address, and relays to the manager's own address, applying that pair's faults in each direction.
 * Callers whose address belongs to no node are refused, because a node that does not bind its own
 * address would evade all faults.
 *
 * A connection to a process that is not running is reset immediately. A connection over a cut line
 * is accepted but gets no data, which is as close as a relay can come to lost packets.
 *
 * The fabric has its own thread, so that managers can communicate while the daemon starts or stops
 * processes. All these functions have taken effect when they return.
 */
#pragma once

#include <stdint.h>

#include "server/base/scope.h"
#include "server/lab/layout.h"
#include "server/lab/network/conditions/traffic.h"
#include "server/lab/network/nodes/faults.h"

struct fabric;

/* Listen on every manager's proxy address. Borrows `layout` and `faults` until fabric_close().
 * `seed` is for jitter. The caller closes *out. */
int fabric_open(const struct layout *layout, const struct faults *faults, uint64_t seed,
                struct fabric **out);

/* Stop listening, close all connections and free the fabric. Accepts NULL. */
void fabric_close(struct fabric *fabric);

/* Apply the traffic conditions in addition to the faults, until fabric_close(). */
void fabric_attach(struct fabric *fabric, struct traffic *traffic);

/* Apply changed faults to all current and future connections. */
void fabric_refresh(struct fabric *fabric);

/* Set whether a node's machine is removed or frozen, and so answers no probes (probe_ports.h). */
void fabric_set_halted(struct fabric *fabric, size_t node, bool is_halted);

/* Reset the connections between marked pairs (faults_pairs()), in either direction. Return how
 * many. */
size_t fabric_reset(struct fabric *fabric, const bool *pairs);

/* Return the number of open connections between marked pairs, or that a rule applies to. */
size_t fabric_count_between(struct fabric *fabric, const bool *pairs);
size_t fabric_count_of_rule(struct fabric *fabric, const struct traffic_rule *rule);

/* Reset all connections of a node whose machine has lost power and is back. */
void fabric_reset_node(struct fabric *fabric, size_t node);

/* Return the number of open connections. */
size_t fabric_count(const struct fabric *fabric);
