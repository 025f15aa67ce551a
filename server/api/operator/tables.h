/*
 * The tables of access keys, join tokens and zones.
 */
#pragma once

#include "server/api/kit/table.h"
#include "server/api/render.h"

RECORD(JoinToken, join_token);
RECORD(Zone, zone);

extern const struct record_table access_key_table; /* By id. */
extern const struct record_table join_token_table; /* By join_token_key(). */
extern const struct record_table zone_table;       /* Zones that are or were closed, by name. */

struct key join_token_key(uint32_t id);

/* Get the status of any zone. A zone that was never closed is open. */
int table_zone_status(struct txn *txn, const char *name, State__ZoneStatus *out);

/* `id` comes from a client and may be any string. */
int table_access_key(struct txn *txn, const char *id, State__AccessKey **out);
/* Walk the keys in id order. The conventions are in state/tables.h. */
int table_access_keys(struct txn *txn, int (*each)(void *context, const State__AccessKey *key),
                      void *context);
