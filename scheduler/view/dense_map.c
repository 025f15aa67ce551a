#include "scheduler/view/dense_map.h"

#include <stdlib.h>

#include "server/base/mem.h"
#include "server/base/must.h"

enum { BLOCK_SEQS = 8 }; /* One cache line. */

struct block {
    void *values[BLOCK_SEQS];
};

static bool is_empty(const struct block *block)
{
    for (size_t i = 0; i < BLOCK_SEQS; i++)
        if (block->values[i])
            return false;
    return true;
}

void *dense_map_get(const struct dense_map *map, uint64_t seq)
{
    const struct block *block = seqmap_get(&map->blocks, seq / BLOCK_SEQS);

    return block ? block->values[seq % BLOCK_SEQS] : NULL;
}

void dense_map_add(struct dense_map *map, uint64_t seq, void *value)
{
    struct block *block = seqmap_get(&map->blocks, seq / BLOCK_SEQS);

    if (!block) {
        block = mem_new(struct block);
        seqmap_add(&map->blocks, seq / BLOCK_SEQS, block);
    }
    must(value);
    must(!block->values[seq % BLOCK_SEQS]);
    block->values[seq % BLOCK_SEQS] = value;
    map->count++;
}

void dense_map_remove(struct dense_map *map, uint64_t seq)
{
    struct block *block = seqmap_get(&map->blocks, seq / BLOCK_SEQS);

    if (!block || !block->values[seq % BLOCK_SEQS])
        return;
    block->values[seq % BLOCK_SEQS] = NULL;
    map->count--;
    if (is_empty(block)) {
        seqmap_remove(&map->blocks, seq / BLOCK_SEQS);
        free(block);
    }
}

void dense_map_fini(struct dense_map *map, void (*release)(void *context, void *value),
                    void *context)
{
    struct block *block;

    for (size_t at = 0; (block = seqmap_next(&map->blocks, &at));) {
        for (size_t i = 0; i < BLOCK_SEQS; i++)
            if (block->values[i])
                release(context, block->values[i]);
        free(block);
    }
    seqmap_fini(&map->blocks);
    map->count = 0;
}
