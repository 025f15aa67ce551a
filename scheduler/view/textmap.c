#include "scheduler/view/textmap.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/fnv.h"
#include "server/base/mem.h"
#include "server/base/must.h"

#define CAP_MIN 8u

static size_t home(const struct textmap *map, uint64_t hash)
{
    return (size_t)(hash ^ hash >> 32) & (map->cap - 1);
}

/* Return the slot with this key, or the free slot where it belongs. */
static struct textmap_slot *probe(const struct textmap *map, const char *key, uint64_t hash)
{
    size_t at = home(map, hash);

    while (map->slots[at].key &&
           (map->slots[at].hash != hash || strcmp(map->slots[at].key, key) != 0))
        at = (at + 1) & (map->cap - 1);
    return &map->slots[at];
}

static void grow(struct textmap *map)
{
    struct textmap old = *map;

    map->cap = old.cap ? old.cap * 2 : CAP_MIN;
    map->slots = mem_new_array(struct textmap_slot, map->cap);
    for (size_t i = 0; i < old.cap; i++)
        if (old.slots[i].key)
            *probe(map, old.slots[i].key, old.slots[i].hash) = old.slots[i];
    free(old.slots);
}

void textmap_fini(struct textmap *map)
{
    free(map->slots);
    *map = (struct textmap){0};
}

void *textmap_get(const struct textmap *map, const char *key)
{
    return map->count ? probe(map, key, text_hash(key))->value : NULL;
}

void textmap_add(struct textmap *map, const char *key, void *value)
{
    uint64_t hash = text_hash(key);
    struct textmap_slot *slot;

    must(value);
    if ((map->count + 1) * 4 > map->cap * 3)
        grow(map);
    slot = probe(map, key, hash);
    must(!slot->key);
    *slot = (struct textmap_slot){key, hash, value};
    map->count++;
}

/* Backward-shift deletion: later entries move into the gap, unless that would put them before their
 * home slot. */
void textmap_remove(struct textmap *map, const char *key)
{
    size_t mask = map->cap - 1;
    struct textmap_slot *slot;
    size_t gap, at;

    if (!map->count)
        return;
    slot = probe(map, key, text_hash(key));
    if (!slot->key)
        return;
    gap = (size_t)(slot - map->slots);
    for (at = (gap + 1) & mask; map->slots[at].key; at = (at + 1) & mask) {
        size_t from_home = (at - home(map, map->slots[at].hash)) & mask;

        if (from_home >= ((at - gap) & mask)) {
            map->slots[gap] = map->slots[at];
            gap = at;
        }
    }
    map->slots[gap] = (struct textmap_slot){0};
    map->count--;
}
