#include "proto/codec/arena.h"

#include <stddef.h>
#include <stdlib.h>

#include "server/base/mem.h"

enum {
    BLOCK_BYTES = 16 << 10,
    ALIGNMENT = _Alignof(max_align_t),
};

struct arena_block {
    struct arena_block *older;
    size_t size, used;
    _Alignas(max_align_t) uint8_t bytes[];
};

static struct arena_block *add_block(struct arena *arena, size_t size)
{
    struct arena_block *block = mem_resize(NULL, 1, sizeof *block + size);

    *block = (struct arena_block){.older = arena->newest, .size = size};
    arena->newest = block;
    return block;
}

static void *arena_alloc(void *context, size_t size)
{
    struct arena *arena = context;
    struct arena_block *block = arena->newest;
    size_t default_size = arena->block_bytes ? arena->block_bytes : BLOCK_BYTES;
    void *memory;

    size = (size + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
    if (!block || block->size - block->used < size)
        block = add_block(arena, size > default_size ? size : default_size);
    memory = block->bytes + block->used;
    block->used += size;
    return memory;
}

static void arena_free_noop(void *context, void *memory)
{
    (void)context, (void)memory;
}

ProtobufCAllocator arena_allocator(struct arena *arena)
{
    return (ProtobufCAllocator){
        .alloc = arena_alloc, .free = arena_free_noop, .allocator_data = arena};
}

void arena_fini(struct arena *arena)
{
    while (arena->newest) {
        struct arena_block *block = arena->newest;

        arena->newest = block->older;
        free(block);
    }
}
