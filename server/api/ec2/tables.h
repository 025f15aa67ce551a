/*
 * The table of VPCs, subnets, gateways, route tables, security groups and ACLs, by their ids. Most
 * code reads it as a whole (inventory/inventory.h).
 */
#pragma once

#include "proto/codec/arena.h"
#include "proto/vpc.pb-c.h"
#include "storage/record.h"

/* *out is in the arena. TABLE_ABSENT: there is none. */
int table_resource(struct txn *txn, struct arena *arena, const char *id, Vpc__Resource **out);

/* Walks all of them, packed, in the order of their ids. */
int table_resources(struct txn *txn, record_each each, void *context);
