/*
 * Typed writes of load balancers, listeners and target groups. The conventions are in
 * state/tables_write.h.
 */
#pragma once

#include "server/api/elbv2/tables.h"

/* The put functions add a record, or overwrite one whose name is unchanged. */
int table_put_load_balancer(struct txn *txn, const State__LoadBalancer *record);
int table_del_load_balancer(struct txn *txn, const State__LoadBalancer *record);
int table_put_listener(struct txn *txn, const State__Listener *record);
int table_del_listener(struct txn *txn, const State__Listener *record);
int table_put_target_group(struct txn *txn, const State__TargetGroup *record);
int table_del_target_group(struct txn *txn, const State__TargetGroup *record);
