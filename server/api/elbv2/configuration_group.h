/*
 * The parts of a node's configuration that its listeners reference: target groups with their
 * targets, and certificates.
 */
#pragma once

#include "proto/balancer.pb-c.h"
#include "server/api/elbv2/target_cache.h"

struct arns {
    char **items;
    size_t count;
};
void arns_add(struct arns *arns, const char *arn); /* Copies `arn`. Ignores NULL and "". */

/* Add the target groups or certificates with these ARNs, skipping any that no longer exist. */
int configuration_add_groups(struct txn *txn, struct target_cache *cache, const State__Worker *node,
                             const struct arns *arns, Balancer__Configuration *out);
int configuration_add_certificates(struct txn *txn, const struct arns *arns,
                                   Balancer__Configuration *out);

/* Add the names of all certificates from ACME servers. They stay between attempts, so a renewal
 * neither reloads HAProxy nor waits for the nodes. */
int configuration_add_challenges(struct txn *txn, Balancer__Configuration *out);
