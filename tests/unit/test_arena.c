#include <check.h>
#include <stdint.h>
#include <string.h>

#include "proto/codec/arena.h"
#include "tests/unit/cases.h"

TEST(parts_are_aligned_and_apart_whatever_their_size)
{
    struct arena arena = {0};
    ProtobufCAllocator memory = arena_allocator(&arena);
    uint8_t *parts[200];
    size_t changed = 0;

    for (size_t i = 0; i < 200; i++) {
        size_t size = i * i; /* The last sizes are larger than a block. */

        parts[i] = memory.alloc(memory.allocator_data, size);
        ck_assert_uint_eq((uintptr_t)parts[i] % _Alignof(max_align_t), 0);
        memset(parts[i], (int)i, size);
    }
    for (size_t i = 0; i < 200; i++)
        for (size_t at = 0; at < i * i; at++)
            changed += parts[i][at] != i;
    ck_assert_uint_eq(changed, 0);
    memory.free(memory.allocator_data, parts[0]);
    arena_fini(&arena);
    ck_assert_ptr_null(arena.newest);
}
