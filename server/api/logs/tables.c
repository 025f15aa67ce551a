/* Log groups, keyed by name. */
#include "server/api/logs/tables.h"

#include "proto/base/err.h"
#include "proto/base/must.h"
#include "server/api/logs/tables_write.h"
#include "storage/record.h"

static void name_key(struct key *key, const char *name)
{
    key->len = 0;
    key_add_text(key, name);
}

int table_log_group(struct txn *txn, const char *name, State__LogGroup **out)
{
    struct key key;
    int r;

    if (!key_name_fits(name))
        return TABLE_ABSENT;
    name_key(&key, name);
    r = record_get(txn, TABLE_LOG_GROUP, &key, &state__log_group__descriptor, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

struct group_walk {
    int (*each)(void *context, const State__LogGroup *record);
    void *context;
};

static int each_group(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct group_walk *walk = context;
    scope(log_group_record_free) State__LogGroup *record = NULL;
    int r = record_unpack(value, &state__log_group__descriptor, &record);

    (void)txn;
    (void)key;
    return r < 0 ? err_up(r) : walk->each(walk->context, record);
}

int table_log_groups(struct txn *txn, const char *after_name,
                     int (*each)(void *context, const State__LogGroup *record), void *context)
{
    struct group_walk walk = {each, context};
    struct key from;

    name_key(&from, after_name);
    if (from.len > 0)
        key_add_byte(&from, 0); /* The smallest key greater than that name. */
    return err_up(record_walk(txn, TABLE_LOG_GROUP, &from, 0, each_group, &walk));
}

int table_put_log_group(struct txn *txn, const State__LogGroup *record)
{
    struct key key;

    must(key_name_fits(record->name));
    name_key(&key, record->name);
    return err_up(record_put(txn, TABLE_LOG_GROUP, &key, &record->base));
}

int table_del_log_group(struct txn *txn, const char *name)
{
    struct key key;

    must(key_name_fits(name));
    name_key(&key, name);
    return err_up(record_drop(txn, TABLE_LOG_GROUP, &key));
}
