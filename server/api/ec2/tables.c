#include "server/api/ec2/tables.h"

#include "proto/base/err.h"
#include "server/api/ec2/tables_write.h"

static void resource_key(struct key *key, const char *id)
{
    must(key_name_fits(id));
    key->len = 0;
    key_add_text(key, id);
}

int table_resource(struct txn *txn, struct arena *arena, const char *id, Vpc__Resource **out)
{
    ProtobufCAllocator memory = arena_allocator(arena);
    struct key key;
    int r;

    if (!key_name_fits(id))
        return TABLE_ABSENT;
    resource_key(&key, id);
    r = record_get_in(&memory, txn, TABLE_NETWORK_RESOURCE, &key, &vpc__resource__descriptor, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int table_resources(struct txn *txn, record_each each, void *context)
{
    struct key first = {.len = 0};

    return err_up(record_walk(txn, TABLE_NETWORK_RESOURCE, &first, 0, each, context));
}

int table_put_resource(struct txn *txn, const Vpc__Resource *resource)
{
    struct key key;

    resource_key(&key, resource->id);
    return err_up(record_put(txn, TABLE_NETWORK_RESOURCE, &key, &resource->base));
}

int table_del_resource(struct txn *txn, const char *id)
{
    struct key key;

    resource_key(&key, id);
    return err_up(record_drop(txn, TABLE_NETWORK_RESOURCE, &key));
}
