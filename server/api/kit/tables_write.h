/*
 * Writes to the tables of table.h. Only apply may include this.
 *
 * A written key must not be empty, so validate the names in it first.
 */
#pragma once

#include "server/api/kit/table.h"

/* Add a record, or replace the one with its key. Copies the record. */
int table_put(struct txn *txn, const struct record_table *table, const void *record);
/* Like table_put(), for a table whose keys are not in its records. */
int table_put_at(struct txn *txn, const struct record_table *table, struct key key,
                 const void *record);

/* Delete a record. Return -EUCLEAN if it does not exist. */
int table_del(struct txn *txn, const struct record_table *table, const void *record);
int table_del_at(struct txn *txn, const struct record_table *table, struct key key);
/* Delete all records, if any, whose keys begin with prefix. */
int table_del_prefix(struct txn *txn, const struct record_table *table, struct key prefix);
