#include "tests/sim/idmap.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"

struct idmap_item {
    struct fact_id id;
    _Alignas(16) unsigned char record[];
};

static uint64_t mix(uint64_t word)
{
    word *= UINT64_C(0x9e3779b97f4a7c15);
    word ^= word >> 29;
    word *= UINT64_C(0xbf58476d1ce4e5b9);
    return word ^ word >> 32;
}

void idmap_fini(struct idmap *map)
{
    for (size_t i = 0; i < map->count; i++)
        free(map->items[i]);
    free(map->items);
    free(map->slots);
    *map = (struct idmap){.size = map->size};
}

/* Return the slot that holds the id, or the free slot where it belongs. */
static size_t slot_of(const struct idmap *map, struct fact_id id)
{
    size_t at = mix(id.high ^ mix(id.low)) & (map->slot_count - 1);

    while (map->slots[at] && !fact_id_same(map->items[map->slots[at] - 1]->id, id))
        at = (at + 1) & (map->slot_count - 1);
    return at;
}

void *idmap_find(const struct idmap *map, struct fact_id id)
{
    size_t slot;

    if (map->count == 0)
        return NULL;
    slot = slot_of(map, id);
    return map->slots[slot] ? map->items[map->slots[slot] - 1]->record : NULL;
}

static void grow(struct idmap *map)
{
    map->slot_count = map->slot_count ? map->slot_count * 2 : 64;
    map->capacity = map->slot_count / 2;
    map->items = mem_resize(map->items, map->capacity, sizeof *map->items);
    free(map->slots);
    map->slots = mem_new_array(size_t, map->slot_count);
    for (size_t i = 0; i < map->count; i++)
        map->slots[slot_of(map, map->items[i]->id)] = i + 1;
}

void *idmap_find_or_add(struct idmap *map, struct fact_id id)
{
    void *found = idmap_find(map, id);
    struct idmap_item *item;

    must(map->size > 0);
    if (found)
        return found;
    if (map->count == map->capacity)
        grow(map);
    item = mem_zeroed(1, sizeof *item + map->size);
    item->id = id;
    map->slots[slot_of(map, id)] = map->count + 1;
    map->items[map->count++] = item;
    return item->record;
}

void *idmap_at(const struct idmap *map, size_t n, struct fact_id *out_id)
{
    must(n < map->count);
    if (out_id)
        *out_id = map->items[n]->id;
    return map->items[n]->record;
}

struct fact_id id_of_number(uint64_t number)
{
    return (struct fact_id){0, number};
}

struct fact_id id_of_text(const char *text)
{
    struct fact_id id = {UINT64_C(0x6a09e667f3bcc908), UINT64_C(0xbb67ae8584caa73b)};

    for (; *text; text++) {
        id.high = mix(id.high + (unsigned char)*text);
        id.low = mix(id.low ^ (unsigned char)*text) + id.high;
    }
    return id;
}

struct fact_id id_combine(struct fact_id a, struct fact_id b)
{
    return (struct fact_id){mix(a.high + mix(b.low)), mix(a.low ^ mix(b.high + 1))};
}
