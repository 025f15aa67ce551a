/*
 * Tombstones of NAT gateways and instances, for clients that wait for their last state. A tombstone
 * is a resource of no kind, so that nothing can refer to it and no quota counts it. Its
 * `created_ms` is the time of the deletion.
 */
#pragma once

#include "server/api/ec2/inventory/inventory.h"

enum { TOMBSTONES_MAX = 250, TOMBSTONE_LIFETIME_MS = 3600 * 1000 };

/* Record a deletion. Removes the expired tombstones, and the oldest one if there are too many. */
void tombstone_add(struct inventory *inventory, const Vpc__Resource *resource, uint64_t now_ms);

/* Return the unexpired tombstone of a resource that does not exist, or NULL. */
const Vpc__Resource *tombstone_find(struct inventory *inventory, const char *id, uint64_t now_ms);

/* If there is one, add the resource to the inventory with only `former_vpc_id` and `description`.
 * Only for an inventory that is not written back. Borrows `id` as long as the inventory lives. */
void tombstone_reveal(struct inventory *inventory, const char *id, uint64_t now_ms);
