/*
 * Typed writes of log groups. The conventions are in state/tables_write.h.
 */
#pragma once

#include "server/api/logs/tables.h"

/* Add or overwrite a record. */
int table_put_log_group(struct txn *txn, const State__LogGroup *record);
int table_del_log_group(struct txn *txn, const char *name);
