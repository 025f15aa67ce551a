/*
 * The subnets and groups of the layout (proto/network.proto), as they follow from an inventory.
 */
#pragma once

#include "server/api/ec2/inventory/inventory.h"

/* It is in the inventory's arena, and shares texts and rules with its resources. It lacks the rules
 * that are packed. */
Network__Layout *layout_of(struct inventory *inventory);
/* How many bytes these would add to it. */
size_t layout_size_of_packed(const struct inventory *inventory, const Network__Layout *layout);

/* Whether the gateway of a route is there, in the route's VPC. Otherwise it is a black hole. */
bool route_is_active(const struct inventory *inventory, const char *vpc_id,
                     const Vpc__Route *route);
