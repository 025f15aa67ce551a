/*
 * Typed reads of access keys, join tokens and zones. The conventions are in state/tables.h.
 */
#pragma once

#include "server/api/state/tables.h"

int table_zone(struct txn *txn, const char *name, State__Zone **out);
/* Get the status of any zone. A zone that was never closed is open. */
int table_zone_status(struct txn *txn, const char *name, State__ZoneStatus *out);
int table_join_token(struct txn *txn, uint32_t id, State__JoinToken **out);
/* `id` comes from a client and may be any string. */
int table_access_key(struct txn *txn, const char *id, State__AccessKey **out);
/* Walk the keys in id order. */
int table_access_keys(struct txn *txn, int (*each)(void *context, const State__AccessKey *key),
                      void *context);
/* Walk the tokens in id order. */
int table_join_tokens(struct txn *txn, uint32_t after_id,
                      int (*each)(void *context, const State__JoinToken *token), void *context);
