/*
 * Typed writes of network resources. See state/tables_write.h for the conventions.
 */
#pragma once

#include "server/api/ec2/tables.h"

/* Add or overwrite a resource. */
int table_put_resource(struct txn *txn, const Vpc__Resource *resource);
int table_del_resource(struct txn *txn, const char *id);
