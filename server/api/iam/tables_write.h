/*
 * Typed writes of users, groups, roles and managed policies. The conventions are in
 * state/tables_write.h.
 */
#pragma once

#include "server/api/iam/tables.h"

/* The put functions add or overwrite a record. */
int table_put_identity(struct txn *txn, const State__Identity *record);
int table_del_identity(struct txn *txn, const State__Identity *record);
int table_put_managed_policy(struct txn *txn, const State__ManagedPolicy *record);
int table_del_managed_policy(struct txn *txn, const State__ManagedPolicy *record);
