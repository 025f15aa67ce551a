#include "server/api/ec2/inventory/inventory.h"

#include <stdarg.h>

#include "proto/codec/message.h"
#include "server/base/format.h"
#include "server/base/mem.h"
#include "server/base/must.h"

void inventory_fini(struct inventory *inventory)
{
    arena_fini(&inventory->arena);
    zones_fini(&inventory->zones);
    free(inventory->items);
    free(inventory->records);
}

/* ---- resources */

/* Return the number of resources whose id is less than or equal to `id`. */
static size_t count_up_to(const struct inventory *inventory, const char *id)
{
    size_t low = 0, high = inventory->count;

    if (high > 0 && strcmp(inventory->items[high - 1]->id, id) <= 0)
        return high; /* Records are read in order. */
    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (strcmp(inventory->items[middle]->id, id) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

Vpc__Resource *inventory_find(const struct inventory *inventory, const char *id)
{
    size_t count = count_up_to(inventory, id);

    return count > 0 && same(inventory->items[count - 1]->id, id) ? inventory->items[count - 1]
                                                                  : NULL;
}

Vpc__Resource *inventory_next(const struct inventory *inventory, enum kind kind,
                              const Vpc__Resource *last, size_t *at)
{
    const char *prefix = kinds[kind].prefix;

    if (last && *at < inventory->count && inventory->items[*at] == last)
        ++*at;
    else
        *at = count_up_to(inventory, last ? last->id : prefix);
    if (*at == inventory->count || strncmp(inventory->items[*at]->id, prefix, strlen(prefix)) != 0)
        return NULL;
    return inventory->items[*at];
}

Vpc__Resource *inventory_with(const struct inventory *inventory, enum kind kind, size_t offset,
                              const char *value)
{
    inventory_each (resource, inventory, kind)
        if (same(message_member(resource, char *, offset), value))
            return resource;
    return NULL;
}

size_t inventory_count(const struct inventory *inventory, enum kind kind)
{
    size_t count = 0;

    inventory_each (resource, inventory, kind)
        count++;
    return count;
}

void inventory_put(struct inventory *inventory, Vpc__Resource *resource)
{
    size_t at = count_up_to(inventory, resource->id);
    Vpc__Resource **items = mem_grow(inventory->items, inventory->count, sizeof(void *));

    memmove(items + at + 1, items + at, (inventory->count++ - at) * sizeof(void *));
    items[at] = resource;
    inventory->items = items;
}

Vpc__Resource *inventory_add(struct inventory *inventory, char *id, char *vpc_id)
{
    Vpc__Resource *resource = inventory_message(inventory, &vpc__resource__descriptor);

    must(!inventory_find(inventory, id));
    resource->id = id;
    resource->vpc_id = vpc_id;
    inventory_put(inventory, resource);
    return resource;
}

void inventory_remove(struct inventory *inventory, const Vpc__Resource *resource)
{
    size_t after = count_up_to(inventory, resource->id);

    must(after > 0 && inventory->items[after - 1] == resource);
    memmove(inventory->items + after - 1, inventory->items + after,
            (inventory->count-- - after) * sizeof(void *));
}

/* ---- memory */

static void *allocate(struct inventory *inventory, size_t size)
{
    ProtobufCAllocator memory = arena_allocator(&inventory->arena);

    return memory.alloc(memory.allocator_data, size);
}

void *inventory_message(struct inventory *inventory, const ProtobufCMessageDescriptor *type)
{
    void *message = allocate(inventory, type->sizeof_message);

    protobuf_c_message_init(type, message);
    return message;
}

void *inventory_list(struct inventory *inventory, size_t count)
{
    return allocate(inventory, count * sizeof(void *));
}

void *inventory_copy_as(struct inventory *inventory, const ProtobufCMessageDescriptor *type,
                        const ProtobufCMessage *message)
{
    ProtobufCAllocator memory = arena_allocator(&inventory->arena);
    uint8_t *packed = allocate(inventory, protobuf_c_message_get_packed_size(message) + 1);
    size_t len = protobuf_c_message_pack(message, packed);
    void *copy = protobuf_c_message_unpack(type, &memory, len, packed);

    must(copy);
    return copy;
}

char *inventory_text(struct inventory *inventory, const char *format, ...)
{
    char none[1], *text;
    va_list args;
    size_t size;

    va_start(args, format);
    size = format_into(none, sizeof none, format, args) + 1;
    text = allocate(inventory, size);
    format_into(text, size, format, args);
    va_end(args);
    return text;
}

char *inventory_arn(struct inventory *inventory, const char *id)
{
    return inventory_text(inventory, "arn:aws:ec2:%s:%s:%s/%s", inventory->settings->region,
                          inventory->settings->account, kinds[kind_of(id)].type, id);
}

/* Always copies the list: lists are short, and unpacked ones have no spare capacity. */
void *inventory_insert(struct inventory *inventory, const void *items, size_t *count, size_t at,
                       void *item)
{
    void **longer = allocate(inventory, (*count + 1) * sizeof(void *));

    if (*count > 0)
        memcpy(longer, items, *count * sizeof(void *));
    memmove(longer + at + 1, longer + at, (*count - at) * sizeof(void *));
    longer[at] = item;
    ++*count;
    return longer;
}
