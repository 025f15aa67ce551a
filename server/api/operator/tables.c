#include "server/api/operator/tables.h"

#include "server/api/kit/tables_write.h"
#include "server/api/operator/tables_write.h"

struct key join_token_key(uint32_t id)
{
    struct key key = {0};

    key_add_u32(&key, id);
    return key;
}

static struct key key_of_token(const void *record)
{
    return join_token_key(((const State__JoinToken *)record)->id);
}

const struct record_table join_token_table = {TABLE_JOIN_TOKEN, &state__join_token__descriptor,
                                              .key_of = key_of_token};
const struct record_table zone_table = {TABLE_ZONE, &state__zone__descriptor, .key = {"name"}};
const struct record_table access_key_table = {TABLE_ACCESS_KEY, &state__access_key__descriptor,
                                              .key = {"id"}};

int table_zone_status(struct txn *txn, const char *name, State__ZoneStatus *out)
{
    scope(zone_record_free) State__Zone *zone = NULL;
    int r = table_get(txn, &zone_table, key_text(name), &zone);

    if (r < 0)
        return err_up(r);
    *out = zone ? zone->status : STATE__ZONE_STATUS__ZONE_OPEN;
    return 0;
}

int table_access_key(struct txn *txn, const char *id, State__AccessKey **out)
{
    return table_get(txn, &access_key_table, key_text(id), out);
}

int table_access_keys(struct txn *txn, int (*each)(void *context, const State__AccessKey *key),
                      void *context)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &access_key_table);
    State__AccessKey *key;
    int r = 0;

    while (r == 0 && scan_next(&scan, &key))
        r = each(context, key);
    return err_up(r < 0 ? r : scan.error);
}

int table_add_access_key(struct txn *txn, const State__AccessKey *key)
{
    return err_up(table_put(txn, &access_key_table, key));
}

int table_del_access_key(struct txn *txn, const char *id)
{
    return err_up(table_del_at(txn, &access_key_table, key_text(id)));
}
