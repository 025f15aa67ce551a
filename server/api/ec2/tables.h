/*
 * The table of VPCs, subnets, gateways, route tables, security groups and ACLs, keyed by id. Most
 * code reads the whole table (inventory/inventory.h).
 */
#pragma once

#include "proto/codec/arena.h"
#include "proto/vpc.pb-c.h"
#include "server/api/kit/table.h"
#include "storage/record.h"

extern const struct record_table network_resource_table;

/* *out is allocated in `arena`. Return TABLE_ABSENT if there is no such resource. */
int table_resource(struct txn *txn, struct arena *arena, const char *id, Vpc__Resource **out);

/* Iterate over all resources in packed form, in order of id. */
int table_resources(struct txn *txn, record_each each, void *context);
