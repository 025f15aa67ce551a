/*
 * Names of load balancers in DNS: each is answered like a Cloud Map service whose instances are the
 * nodes that serve it. Where cross-zone load balancing is off, the nodes of a zone without a
 * healthy target are left out, as long as others remain.
 *
 * Nodes are looked for among all workers and targets, so what was found is remembered for a moment.
 */
#pragma once

#include "server/api/state/tables.h"

struct dns_nodes;

struct dns_nodes *dns_nodes_new(void);
void dns_nodes_free(struct dns_nodes *nodes);

/* Whether the name is one of load balancers, or would be. */
bool dns_balancer_owns(const char *name);

/* The zone that they are all in. Gives. */
State__Namespace *dns_balancer_zone(void);

/* The load balancer of this name, with an instance for each address at which a connected node
 * serves it. Gives *out; TABLE_ABSENT: there is no such load balancer. */
int dns_balancer_find(struct dns_nodes *nodes, struct txn *txn, uint64_t now_ms, const char *name,
                      State__Registry **out);
