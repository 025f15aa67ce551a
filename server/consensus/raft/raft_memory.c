/*
 * libraft's allocator: when memory runs out, the process aborts (decision 0001). Otherwise libraft
 * would report a configuration as corrupt when it could not allocate memory to read it.
 */
#include <stdlib.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/consensus/raft/raft_internal.h"

static void *heap_malloc(void *context, size_t size)
{
    (void)context;
    return mem_resize(NULL, size, 1);
}

static void *heap_calloc(void *context, size_t count, size_t size)
{
    (void)context;
    return mem_zeroed(count, size);
}

static void *heap_realloc(void *context, void *old, size_t size)
{
    (void)context;
    return mem_resize(old, size, 1);
}

static void heap_free(void *context, void *memory)
{
    (void)context;
    free(memory);
}

/* For libraft's own I/O, which is not used. */
static void *heap_aligned_alloc(void *context, size_t alignment, size_t size)
{
    (void)context;
    (void)alignment;
    (void)size;
    must(false);
    return NULL;
}

static void heap_aligned_free(void *context, size_t alignment, void *memory)
{
    (void)context;
    (void)alignment;
    free(memory);
}

void raft_node_set_allocator(void)
{
    static struct raft_heap heap = {.malloc = heap_malloc,
                                    .free = heap_free,
                                    .calloc = heap_calloc,
                                    .realloc = heap_realloc,
                                    .aligned_alloc = heap_aligned_alloc,
                                    .aligned_free = heap_aligned_free};

    raft_heap_set(&heap);
}
