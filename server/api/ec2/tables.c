#include "server/api/ec2/tables.h"

#include "server/base/err.h"

const struct record_table network_resource_table = {TABLE_NETWORK_RESOURCE,
                                                    &vpc__resource__descriptor, .key = {"id"}};

int table_resource(struct txn *txn, struct arena *arena, const char *id, Vpc__Resource **out)
{
    ProtobufCAllocator memory = arena_allocator(arena);
    const struct key key = key_text(id);
    int r = key.len > 0 ? record_get_in(&memory, txn, TABLE_NETWORK_RESOURCE, &key,
                                        &vpc__resource__descriptor, out)
                        : TABLE_ABSENT;

    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int table_resources(struct txn *txn, record_each each, void *context)
{
    struct key first = {.len = 0};

    return err_up(record_walk(txn, TABLE_NETWORK_RESOURCE, &first, 0, each, context));
}
