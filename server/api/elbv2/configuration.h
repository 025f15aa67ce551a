/*
 * Computes from the current tables what a load balancer node must serve (proto/balancer.proto).
 * Equal tables produce identical bytes on every manager.
 */
#pragma once

#include "proto/balancer.pb-c.h"
#include "server/api/elbv2/target_cache.h"

/* Build the node's configuration, which is empty for a worker that is not a node. If two listeners
 * share an address and port, the older one wins. `cache` may be NULL. The caller frees *out. */
int configuration_read(struct txn *txn, struct target_cache *cache, const State__Settings *settings,
                       const State__Worker *node, Balancer__Configuration **out);

/* Like configuration_read(), but with only the listeners. */
int configuration_read_listeners(struct txn *txn, const State__Worker *node,
                                 Balancer__Configuration **out);
