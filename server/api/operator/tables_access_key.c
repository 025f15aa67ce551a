/* Access keys, keyed by id. */
#include "proto/base/err.h"
#include "server/api/operator/tables.h"
#include "server/api/operator/tables_write.h"
#include "server/api/state/tables_write.h"
#include "storage/record.h"

static void id_key(struct key *key, const char *id)
{
    key->len = 0;
    key_add_text(key, id);
}

int table_access_key(struct txn *txn, const char *id, State__AccessKey **out)
{
    struct key key;
    int r;

    if (!key_name_fits(id))
        return TABLE_ABSENT;
    id_key(&key, id);
    r = record_get(txn, TABLE_ACCESS_KEY, &key, &state__access_key__descriptor, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

struct key_walk {
    int (*each)(void *context, const State__AccessKey *key);
    void *context;
};

static int each_key(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct key_walk *walk = context;
    State__AccessKey *record;
    int r = record_unpack(value, &state__access_key__descriptor, &record);

    (void)txn;
    (void)key;
    if (r < 0)
        return err_up(r);
    r = walk->each(walk->context, record);
    state__access_key__free_unpacked(record, NULL);
    return r;
}

int table_access_keys(struct txn *txn, int (*each)(void *context, const State__AccessKey *key),
                      void *context)
{
    struct key_walk walk = {each, context};
    struct key from = {0};

    return err_up(record_walk(txn, TABLE_ACCESS_KEY, &from, 0, each_key, &walk));
}

int table_add_access_key(struct txn *txn, const State__AccessKey *record)
{
    struct key key;

    must(key_name_fits(record->id));
    id_key(&key, record->id);
    return err_up(record_put(txn, TABLE_ACCESS_KEY, &key, &record->base));
}

int table_del_access_key(struct txn *txn, const char *id)
{
    struct key key;

    must(key_name_fits(id));
    id_key(&key, id);
    return err_up(record_drop(txn, TABLE_ACCESS_KEY, &key));
}
