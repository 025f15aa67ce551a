/*
 * Writes of Cloud Map's namespaces and registries, which also maintain the index of names.
 */
#pragma once

#include "server/api/cloudmap/tables.h"

/* Add a record, or overwrite one. Its name must not change. */
int table_put_namespace(struct txn *txn, const State__Namespace *record);
int table_del_namespace(struct txn *txn, const State__Namespace *record);
int table_put_registry(struct txn *txn, const State__Registry *record);
int table_del_registry(struct txn *txn, const State__Registry *record);
