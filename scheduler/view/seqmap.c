#include "scheduler/view/seqmap.h"

#include <stdlib.h>

#include "server/base/mem.h"
#include "server/base/must.h"

#define CAP_MIN 8u

static size_t home(const struct seqmap *map, uint64_t seq)
{
    return seq_hash(seq) & (map->cap - 1);
}

/* Return the slot with this seq, or the free slot where it belongs. */
static struct seqmap_slot *probe(const struct seqmap *map, uint64_t seq)
{
    size_t at = home(map, seq);

    while (map->slots[at].value && map->slots[at].seq != seq)
        at = (at + 1) & (map->cap - 1);
    return &map->slots[at];
}

static void grow(struct seqmap *map)
{
    struct seqmap old = *map;

    map->cap = old.cap ? old.cap * 2 : CAP_MIN;
    map->slots = mem_new_array(struct seqmap_slot, map->cap);
    for (size_t i = 0; i < old.cap; i++)
        if (old.slots[i].value)
            *probe(map, old.slots[i].seq) = old.slots[i];
    free(old.slots);
}

void seqmap_fini(struct seqmap *map)
{
    free(map->slots);
    *map = (struct seqmap){0};
}

void *seqmap_get(const struct seqmap *map, uint64_t seq)
{
    return map->cap ? probe(map, seq)->value : NULL;
}

void seqmap_add(struct seqmap *map, uint64_t seq, void *value)
{
    struct seqmap_slot *slot;

    must(value);
    if ((map->count + 1) * 4 > map->cap * 3)
        grow(map);
    slot = probe(map, seq);
    must(!slot->value);
    *slot = (struct seqmap_slot){seq, value};
    map->count++;
}

/* Backward-shift deletion: later entries move into the gap, unless that would put them before their
 * home slot. */
void seqmap_remove(struct seqmap *map, uint64_t seq)
{
    size_t mask = map->cap - 1;
    struct seqmap_slot *slot;
    size_t gap, at;

    if (!map->cap)
        return;
    slot = probe(map, seq);
    if (!slot->value)
        return;
    gap = (size_t)(slot - map->slots);
    for (at = (gap + 1) & mask; map->slots[at].value; at = (at + 1) & mask) {
        size_t from_home = (at - home(map, map->slots[at].seq)) & mask;

        if (from_home >= ((at - gap) & mask)) {
            map->slots[gap] = map->slots[at];
            gap = at;
        }
    }
    map->slots[gap] = (struct seqmap_slot){0};
    map->count--;
}

void *seqmap_next(const struct seqmap *map, size_t *at)
{
    while (*at < map->cap) {
        void *value = map->slots[(*at)++].value;

        if (value)
            return value;
    }
    return NULL;
}
