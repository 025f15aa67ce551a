#include "server/manager/features/logs/counted.h"

#include <stdbool.h>

#include "server/base/mem.h"

/* A hash set with open addressing, at most half full. */
struct generation {
    uint64_t *slots; /* 0 marks a free slot. NULL if the set is empty. */
    size_t count;
    uint64_t newest_ms;
};

struct counted {
    struct generation young, old;
    size_t min_ids;
    uint64_t horizon_ms;
};

struct counted *counted_new(size_t min_ids, uint64_t now_ms)
{
    struct counted *counted = mem_new(struct counted);

    counted->min_ids = min_ids;
    counted->horizon_ms = now_ms;
    return counted;
}

void counted_free(struct counted *counted)
{
    if (!counted)
        return;
    free(counted->young.slots);
    free(counted->old.slots);
    free(counted);
}

/* Return the slot that holds `id`, or the free slot where it belongs. */
static uint64_t *slot_of(const struct counted *counted, uint64_t *slots, uint64_t id)
{
    const size_t mask = 2 * counted->min_ids - 1;
    size_t at = id & mask;

    while (slots[at] != 0 && slots[at] != id)
        at = (at + 1) & mask;
    return &slots[at];
}

static bool has(const struct counted *counted, const struct generation *generation, uint64_t id)
{
    return generation->slots && *slot_of(counted, generation->slots, id) == id;
}

void counted_move_horizon(struct counted *counted, uint64_t until_ms)
{
    if (until_ms > counted->horizon_ms)
        counted->horizon_ms = until_ms;
}

static void evict_old(struct counted *counted)
{
    counted_move_horizon(counted, counted->old.newest_ms);
    free(counted->old.slots);
    counted->old = counted->young;
    counted->young = (struct generation){0};
}

enum counted_result counted_add(struct counted *counted, uint64_t id, uint64_t created_ms,
                                uint64_t now_ms)
{
    struct generation *young = &counted->young;

    id += id == 0;
    if (has(counted, young, id) || has(counted, &counted->old, id))
        return COUNTED_ALREADY;
    if (created_ms <= counted->horizon_ms)
        return COUNTED_UNKNOWN;
    if (young->count == counted->min_ids)
        evict_old(counted);
    if (!young->slots)
        young->slots = mem_new_array(uint64_t, 2 * counted->min_ids);
    *slot_of(counted, young->slots, id) = id;
    young->count++;
    if (created_ms >
        now_ms) /* One worker's wrong clock must not put the horizon into the future. */
        created_ms = now_ms;
    if (created_ms > young->newest_ms)
        young->newest_ms = created_ms;
    return COUNTED_NOT_YET;
}
