#include "server/api/ec2/inventory/tombstones.h"

#include "server/base/text.h"

#define PREFIX "deleted-"

static bool has_expired(const Vpc__Resource *tombstone, uint64_t now_ms)
{
    return tombstone->created_ms + TOMBSTONE_LIFETIME_MS <= now_ms;
}

static void prune(struct inventory *inventory, uint64_t now_ms)
{
    const Vpc__Resource *oldest = NULL;
    size_t count = 0;

    for (size_t i = inventory->count; i > 0; i--) {
        const Vpc__Resource *item = inventory->items[i - 1];

        if (!text_starts_with(item->id, PREFIX))
            continue;
        if (has_expired(item, now_ms)) {
            inventory_remove(inventory, item);
            continue;
        }
        count++;
        if (!oldest || item->created_ms < oldest->created_ms)
            oldest = item;
    }
    if (count >= TOMBSTONES_MAX)
        inventory_remove(inventory, oldest);
}

void tombstone_add(struct inventory *inventory, const Vpc__Resource *resource, uint64_t now_ms)
{
    char *id = inventory_text(inventory, PREFIX "%s", resource->id);
    Vpc__Resource *tombstone;

    prune(inventory, now_ms);
    tombstone = inventory_find(inventory, id); /* An id may be used again. */
    if (!tombstone)
        tombstone = inventory_add(inventory, id, UNCONST(""));
    tombstone->former_vpc_id = resource->vpc_id;
    tombstone->description = resource->description;
    tombstone->created_ms = now_ms;
}

const Vpc__Resource *tombstone_find(struct inventory *inventory, const char *id, uint64_t now_ms)
{
    const Vpc__Resource *tombstone =
        inventory_find(inventory, inventory_text(inventory, PREFIX "%s", id));

    return tombstone && !has_expired(tombstone, now_ms) && !inventory_find(inventory, id)
               ? tombstone
               : NULL;
}

void tombstone_reveal(struct inventory *inventory, const char *id, uint64_t now_ms)
{
    const Vpc__Resource *tombstone = tombstone_find(inventory, id, now_ms);
    Vpc__Resource *resource;

    if (!tombstone)
        return;
    resource = inventory_add(inventory, UNCONST(id), UNCONST(""));
    resource->former_vpc_id = tombstone->former_vpc_id;
    resource->description = tombstone->description;
}
