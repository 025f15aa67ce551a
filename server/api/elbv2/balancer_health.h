/*
 * The health of a load balancer as a whole, for aliases with EvaluateTargetHealth.
 */
#pragma once

#include "server/api/elbv2/tables.h"

/* Set *out to whether it has a listener, and a healthy target in every group that gets requests. A
 * group with the weight 0, such as the idle one of a blue/green service, does not count. */
int balancer_is_healthy(struct txn *txn, const State__LoadBalancer *balancer, bool *out);
