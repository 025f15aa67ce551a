/*
 * Typed writes of scalable targets and their policies. See state/tables_write.h for the
 * conventions.
 */
#pragma once

#include "server/api/autoscaling/tables.h"

int table_put_scaling(struct txn *txn, const State__Scaling *scaling);
int table_del_scaling(struct txn *txn, uint64_t service_seq);
