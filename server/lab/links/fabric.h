/*
 * The lab's network: relays all connections between nodes, and applies the faults that were set.
 *
 * It listens on the managers' faces (layout.h), identifies the caller by its source address, and
 * relays to the manager itself with the faults for that pair, in each direction. Callers from
 * addresses of no node are refused: a node that does not bind its own address would evade all
 * faults.
 *
 * A connection to a process that does not run is reset at once. One over a cut line is accepted but
 * gets no data, which is as close as a relay comes to lost packets.
 *
 * It has a thread of its own, so that managers hear each other while the daemon starts or ends
 * processes. All of these have had their effect when they return.
 */
#pragma once

#include <stdint.h>

#include "proto/base/scope.h"
#include "server/lab/layout.h"
#include "server/lab/links/faults.h"
#include "server/lab/traffic/traffic.h"

struct fabric;

/* Listen on every manager's face. Borrows layout and faults until fabric_close(); the seed is for
 * jitter. Gives *out. */
int fabric_open(const struct layout *layout, const struct faults *faults, uint64_t seed,
                struct fabric **out);

/* Stop listening and close all connections. Takes the fabric. NULL is fine. */
void fabric_close(struct fabric *fabric);

/* Add the conditions of traffic to the faults, until fabric_close(). */
void fabric_attach(struct fabric *fabric, struct traffic *traffic);

/* Apply changed faults to all connections, and to later ones. */
void fabric_refresh(struct fabric *fabric);

/* Reset the connections between marked pairs (faults_pairs()), in either direction. Returns how
 * many. */
size_t fabric_reset(struct fabric *fabric, const bool *pairs);

/* Reset all connections of a node, whose machine has lost power and is back. */
void fabric_reset_node(struct fabric *fabric, size_t node);

/* Count of open connections. */
size_t fabric_count(const struct fabric *fabric);
