#include "server/api/ec2/inventory/records.h"

#include <errno.h>
#include <stdlib.h>

#include "proto/codec/message.h"
#include "proto/codec/outline.h"
#include "server/api/ec2/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"

/* Field numbers in vpc.Resource. */
enum { FIELD_ID = 1, FIELD_GROUP_ID = 20, FIELD_RULE = 72, FIELD_EGRESS = 73 };

static void add_item(struct inventory *inventory, struct bytes packed)
{
    ProtobufCAllocator memory = arena_allocator(&inventory->arena);
    Vpc__Resource *resource = vpc__resource__unpack(&memory, packed.len, packed.base);

    if (resource)
        inventory_put(inventory, resource);
    else
        inventory->is_damaged = true;
}

int inventory_check(const struct inventory *inventory)
{
    return inventory->is_damaged ? err_new(-EUCLEAN) : 0;
}

/* ---- reading */

/* Copy bytes into the arena, adding a terminating NUL. */
static const char *copy(struct inventory *inventory, struct bytes bytes)
{
    ProtobufCAllocator memory = arena_allocator(&inventory->arena);
    char *text = memory.alloc(memory.allocator_data, bytes.len + 1);

    if (bytes.len > 0)
        memcpy(text, bytes.base, bytes.len);
    text[bytes.len] = '\0';
    return text;
}

/* Rules that were created together are neighbours. They share one string, so that loops can compare
 * pointers. */
static const char *group_id_of(struct inventory *inventory, struct bytes id)
{
    const char *last =
        inventory->record_count ? inventory->records[inventory->record_count - 1].group_id : "";

    return id.len > 0 && strlen(last) == id.len && memcmp(last, id.base, id.len) == 0
               ? last
               : copy(inventory, id);
}

static struct resource_record record_of(struct inventory *inventory, struct bytes value)
{
    struct resource_record record = {{copy(inventory, value), value.len}, .id = "", .group_id = ""};
    struct bytes remaining = record.bytes;
    struct outline_member member;

    while (outline_next(&remaining, &member)) {
        if (member.number == FIELD_ID)
            record.id = copy(inventory, member.content);
        else if (member.number == FIELD_GROUP_ID)
            record.group_id = group_id_of(inventory, member.content);
        else if (member.number == FIELD_RULE)
            record.terms = member.content;
        else if (member.number == FIELD_EGRESS)
            record.egress = member.value != 0;
    }
    inventory->is_damaged |= remaining.len > 0;
    record.is_packed = record.terms.base != NULL; /* Only rules have terms. */
    return record;
}

static int add_record(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    struct inventory *inventory = context;
    struct resource_record record = record_of(inventory, value);

    (void)txn, (void)key;
    inventory->records[inventory->record_count++] = record;
    if (!record.is_packed)
        add_item(inventory, record.bytes);
    return err_up(inventory_check(inventory));
}

int inventory_read_records(struct inventory *inventory, struct txn *txn,
                           const State__Settings *settings)
{
    size_t count;
    int r = txn_count(txn, TABLE_NETWORK_RESOURCE, &count);

    if (r < 0)
        return err_up(r);
    inventory->settings = settings;
    inventory->records = mem_resize(NULL, count, sizeof *inventory->records);
    return err_up(table_resources(txn, add_record, inventory));
}

struct comparison {
    ProtobufCBuffer base;
    struct bytes left;
    bool differs;
};

static void compare_next(ProtobufCBuffer *buffer, size_t len, const uint8_t *data)
{
    struct comparison *c = (struct comparison *)buffer;

    if (len > c->left.len || (len > 0 && memcmp(c->left.base, data, len) != 0))
        c->differs = true;
    else
        c->left = (struct bytes){(const uint8_t *)c->left.base + len, c->left.len - len};
}

static bool packs_to(const Vpc__Resource *resource, struct bytes packed)
{
    struct comparison c = {.base = {compare_next}, .left = packed};

    return protobuf_c_message_pack_to_buffer(&resource->base, &c.base) == packed.len && !c.differs;
}

int inventory_as_stored(const struct inventory *changed, struct inventory *out)
{
    out->settings = changed->settings;
    for (size_t i = 0; i < changed->record_count; i++) {
        const struct resource_record *record = &changed->records[i];
        Vpc__Resource *resource;

        if (record->is_packed)
            continue;
        resource = inventory_find(changed, record->id);
        if (resource && packs_to(resource, record->bytes))
            inventory_put(out, resource);
        else
            add_item(out, record->bytes);
    }
    return err_up(inventory_check(out));
}

/* ---- packed rules */

void inventory_unpack(struct inventory *inventory, struct resource_record *record)
{
    record->is_packed = false;
    add_item(inventory, record->bytes);
}

void inventory_unpack_group(struct inventory *inventory, const char *group_id)
{
    packed_rules_each (record, inventory)
        if (same(record->group_id, group_id))
            inventory_unpack(inventory, record);
}

void inventory_unpack_all(struct inventory *inventory)
{
    packed_rules_each (record, inventory)
        inventory_unpack(inventory, record);
}

static int compare_id(const void *id, const void *record)
{
    return strcmp(id, ((const struct resource_record *)record)->id);
}

static const struct resource_record *find_packed(const struct inventory *inventory, const char *id)
{
    const struct resource_record *record = NULL;

    if (inventory->record_count > 0)
        record =
            bsearch(id, inventory->records, inventory->record_count, sizeof *record, compare_id);
    return record && record->is_packed ? record : NULL;
}

bool inventory_has_packed(const struct inventory *inventory, const char *id)
{
    return find_packed(inventory, id) != NULL;
}

Vpc__Resource *inventory_get(struct inventory *inventory, const char *id)
{
    const struct resource_record *record = find_packed(inventory, id);

    if (record)
        inventory_unpack_group(inventory, record->group_id);
    return kind_of(id) == KIND_NONE ? NULL : inventory_find(inventory, id); /* Hide tombstones. */
}
