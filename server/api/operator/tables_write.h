/*
 * Typed writes of access keys, join tokens, zones and backups. The conventions are in
 * state/tables_write.h.
 */
#pragma once

#include "server/api/operator/tables.h"

int table_put_zone(struct txn *txn, const State__Zone *zone);
int table_put_backups(struct txn *txn, const State__Backups *backups);
int table_add_access_key(struct txn *txn, const State__AccessKey *key);
int table_del_access_key(struct txn *txn, const char *id);
/* Add or overwrite a token. Its id must not be 0. */
int table_put_join_token(struct txn *txn, const State__JoinToken *token);
int table_del_join_token(struct txn *txn, uint32_t id);
