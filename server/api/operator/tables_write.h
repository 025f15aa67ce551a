/*
 * Typed writes of access keys, which IAM shares. The conventions are in state/tables_write.h.
 */
#pragma once

#include "server/api/operator/tables.h"

int table_add_access_key(struct txn *txn, const State__AccessKey *key);
int table_del_access_key(struct txn *txn, const char *id);
