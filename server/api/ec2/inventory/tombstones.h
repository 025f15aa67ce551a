/*
 * Tombstones of deleted NAT gateways, for clients that wait for the state "deleted". A tombstone is
 * a resource of no kind, so that nothing can refer to it and no quota counts it. Its `created_ms`
 * is the time of the deletion.
 */
#pragma once

#include "server/api/ec2/inventory/inventory.h"

enum { TOMBSTONE_LEVEL = 3, TOMBSTONES_MAX = 250, TOMBSTONE_LIFETIME_MS = 3600 * 1000 };

/* Record a deletion. Removes the expired tombstones, and the oldest one if there are too many. */
void tombstone_add(struct inventory *inventory, const Vpc__Resource *gateway, uint64_t now_ms);

/* If the gateway has an unexpired tombstone, add it to the inventory with only its `former_vpc_id`.
 * Only for an inventory that is not written back. Borrows `id` as long as the inventory lives. */
void tombstone_reveal(struct inventory *inventory, const char *id, uint64_t now_ms);
