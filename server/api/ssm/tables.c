/* Parameters, by their names. */
#include "server/api/ssm/tables.h"
#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "server/api/ssm/names.h"
#include "server/api/ssm/tables_write.h"
#include "server/api/state/tables_write.h"
#include "storage/record.h"

static void name_key(struct key *key, const char *name)
{
    key->len = 0;
    key_add_text(key, name);
}

static int by_name(struct txn *txn, const char *name, State__Parameter **out)
{
    struct key key;
    int r;

    if (!key_name_fits(name))
        return TABLE_ABSENT;
    name_key(&key, name);
    r = record_get(txn, TABLE_PARAMETER, &key, &state__parameter__descriptor, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

/* "/db" for "db", and the other way round. Below the level these are two parameters; where both
 * were made then, each keeps its name. */
static int by_other_name(struct txn *txn, const char *name, State__Parameter **out)
{
    scope(text_free) char *other = parameter_other_name(name);
    State__Settings *settings;
    uint32_t level;
    int r = other ? table_settings(txn, &settings) : TABLE_ABSENT;

    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    level = settings->level;
    state__settings__free_unpacked(settings, NULL);
    return level < LEVEL_PARAMETER_SLASH ? TABLE_ABSENT : by_name(txn, other, out);
}

int table_parameter(struct txn *txn, const char *text, State__Parameter **out)
{
    const char *path = parameter_path(text);
    int r = by_name(txn, path ? path : text, out);

    if (r > 0)
        r = path ? by_name(txn, path + 1, out) : by_other_name(txn, text, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

struct parameter_walk {
    int (*each)(void *context, const State__Parameter *parameter);
    void *context;
};

static int each_parameter(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct parameter_walk *walk = context;
    State__Parameter *parameter;
    int r = record_unpack(value, &state__parameter__descriptor, &parameter);

    (void)txn;
    (void)key;
    if (r < 0)
        return err_up(r);
    r = walk->each(walk->context, parameter);
    state__parameter__free_unpacked(parameter, NULL);
    return r;
}

int table_parameters(struct txn *txn, const char *after_name,
                     int (*each)(void *context, const State__Parameter *parameter), void *context)
{
    struct parameter_walk walk = {each, context};
    struct key from;

    name_key(&from, after_name);
    if (from.len > 0)
        key_add_byte(&from, 0); /* The key right behind that name. */
    return err_up(record_walk(txn, TABLE_PARAMETER, &from, 0, each_parameter, &walk));
}

int table_put_parameter(struct txn *txn, const State__Parameter *parameter)
{
    struct key key;

    must(key_name_fits(parameter->name));
    name_key(&key, parameter->name);
    return err_up(record_put(txn, TABLE_PARAMETER, &key, &parameter->base));
}

int table_del_parameter(struct txn *txn, const char *name)
{
    struct key key;

    must(key_name_fits(name));
    name_key(&key, name);
    return err_up(record_drop(txn, TABLE_PARAMETER, &key));
}
