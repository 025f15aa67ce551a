/*
 * An allocator for a message that is unpacked, read and freed as a whole, so that its thousands of
 * parts are not allocated one by one. Nothing in it may be freed separately or outlive the arena.
 */
#pragma once

#include <protobuf-c/protobuf-c.h>

#include "server/base/scope.h"

struct arena {
    struct arena_block *newest; /* NULL: an empty arena. */
    size_t block_bytes;         /* Size of each block; 0: a default that suits large messages. */
};

/* Return the allocator to pass to ..._unpack(). Running out of memory aborts the process. Borrows
 * `arena`. */
ProtobufCAllocator arena_allocator(struct arena *arena);

void arena_fini(struct arena *arena);

static inline void arena_fini_scoped(struct arena *arena)
{
    arena_fini(arena);
}
