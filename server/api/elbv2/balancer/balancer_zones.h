/*
 * A load balancer's zones as clients see them, and whether nodes serve it there. nodes.h defines
 * which zones it is in.
 */
#pragma once

#include "proto/elbv2.pb-c.h"
#include "proto/state.pb-c.h"
#include "server/api/state/zones.h"

/* Append one entry per requested subnet to a list, or one per zone if there are no subnets. */
void balancer_zones_append(const State__LoadBalancer *balancer, const struct zones *zones,
                           Elbv2__AvailabilityZone ***list, size_t *count);

/* Return a message that explains what the zones need in order to serve the load balancer fully, or
 * NULL if nothing is missing. The caller frees the result. */
char *balancer_advice(const State__LoadBalancer *balancer, const struct zones *zones,
                      const struct node_zones *nodes);
