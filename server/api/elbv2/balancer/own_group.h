/*
 * The security groups that protect a load balancer's listeners.
 *
 * The default group admits only its members. So a load balancer that is created without groups, and
 * is meant for other clients too, also joins a group of its own. That is an ordinary group, except
 * that it is deleted when the load balancer leaves it.
 */
#pragma once

#include "server/api/ec2/interfaces/vpc_choice.h"
#include "server/api/elbv2/tables.h"

struct apply;

/* Set *out to whether the load balancer's groups may refuse a client. */
int balancer_is_restricted(struct txn *txn, const State__Settings *settings,
                           const State__LoadBalancer *balancer, bool *out);
/* Set *out to whether nodes must filter its listeners, at the cluster's level. */
int balancer_is_guarded(struct txn *txn, const State__Settings *settings,
                        const State__LoadBalancer *balancer, bool *out);

/* Return whether a new load balancer gets a group of its own, if its request names no groups. */
bool balancer_needs_own_group(const State__Settings *settings, const State__LoadBalancer *balancer);

/* Return whether the load balancer is in its own group. */
bool balancer_has_own_group(const State__LoadBalancer *balancer);

/* Create the group, and make it and the VPC's default group the groups in `balancer`, which the
 * caller stores. With `is_kept`, it admits everyone by rules that have the description
 * KEPT_RULE. */
int balancer_join_own_group(struct apply *a, State__LoadBalancer *balancer, bool is_kept);

/* Delete the group unless it is in use. Call this after storing or deleting the load balancer. */
int balancer_release_own_group(struct apply *a, const State__LoadBalancer *balancer);
