/*
 * Writes of load balancers and target groups, which also maintain the index of names. Listeners
 * have no names, and are written with table_put().
 */
#pragma once

#include "server/api/elbv2/tables.h"
#include "server/api/kit/tables_write.h"

/* The put functions add a record, or overwrite one whose name is unchanged. */
int table_put_load_balancer(struct txn *txn, const State__LoadBalancer *record);
int table_del_load_balancer(struct txn *txn, const State__LoadBalancer *record);
int table_put_target_group(struct txn *txn, const State__TargetGroup *record);
int table_del_target_group(struct txn *txn, const State__TargetGroup *record);
