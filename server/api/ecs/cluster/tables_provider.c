/* Capacity providers, keyed by name. */
#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "proto/task/provider.h"
#include "server/api/state/tables_write.h"
#include "storage/record.h"

static void name_key(struct key *key, const char *name)
{
    key->len = 0;
    key_add_text(key, name);
}

int table_capacity_provider(struct txn *txn, const char *name, State__CapacityProvider **out)
{
    struct key key;
    int r;

    if (!key_name_fits(name))
        return TABLE_ABSENT;
    name_key(&key, name);
    r = record_get(txn, TABLE_CAPACITY_PROVIDER, &key, &state__capacity_provider__descriptor, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int table_provider_pool(struct txn *txn, const char *name, char **out)
{
    State__CapacityProvider *provider;
    int r;

    if (provider_is_fargate(name)) {
        *out = mem_string(name);
        return 0;
    }
    r = table_capacity_provider(txn, name, &provider);
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    if (provider->active)
        *out = mem_string(provider_pool(provider->spec));
    state__capacity_provider__free_unpacked(provider, NULL);
    return 0;
}

struct provider_walk {
    int (*each)(void *context, const State__CapacityProvider *provider);
    void *context;
};

static int each_provider(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct provider_walk *walk = context;
    State__CapacityProvider *provider;
    int r = record_unpack(value, &state__capacity_provider__descriptor, &provider);

    (void)txn;
    (void)key;
    if (r < 0)
        return err_up(r);
    r = walk->each(walk->context, provider);
    state__capacity_provider__free_unpacked(provider, NULL);
    return r;
}

int table_capacity_providers(struct txn *txn, const char *after_name,
                             int (*each)(void *context, const State__CapacityProvider *provider),
                             void *context)
{
    struct provider_walk walk = {each, context};
    struct key from;

    name_key(&from, after_name);
    if (from.len > 0)
        key_add_byte(&from, 0); /* The first key after that name. */
    return err_up(record_walk(txn, TABLE_CAPACITY_PROVIDER, &from, 0, each_provider, &walk));
}

int table_put_capacity_provider(struct txn *txn, const State__CapacityProvider *provider)
{
    struct key key;

    must(key_name_fits(provider->name));
    name_key(&key, provider->name);
    return err_up(record_put(txn, TABLE_CAPACITY_PROVIDER, &key, &provider->base));
}
