#include <check.h>

#include "scheduler/view/dense_map.h"
#include "server/base/rng.h"
#include "tests/unit/cases.h"

enum { SEQS = 200 };

static void count_release(void *context, void *value)
{
    ck_assert(*(bool *)value);
    *(bool *)value = false;
    ++*(size_t *)context;
}

static const uint64_t strides[] = {1, 3, UINT64_MAX / SEQS};

TEST(the_map_agrees_with_an_array, .rows = ROWS(strides))
{
    struct dense_map map = {0};
    bool present[SEQS] = {false};
    size_t count = 0, released = 0;
    struct rng rng;

    rng_seed(&rng, 1);
    for (int step = 0; step < 10000; step++) {
        uint64_t at = rng_below(&rng, SEQS), seq = at * strides[_i];

        ck_assert_ptr_eq(dense_map_get(&map, seq), present[at] ? &present[at] : NULL);
        dense_map_remove(&map, seq);
        count -= present[at];
        present[at] = rng_below(&rng, 3) == 0;
        if (present[at])
            dense_map_add(&map, seq, &present[at]);
        count += present[at];
        ck_assert_uint_eq(map.count, count);
    }
    dense_map_fini(&map, count_release, &released);
    ck_assert_uint_eq(released, count);
}

TEST(a_block_is_freed_with_its_last_entry)
{
    struct dense_map map = {0};

    for (uint64_t seq = 1; seq <= SEQS; seq++) {
        dense_map_add(&map, seq, &map);
        dense_map_remove(&map, seq - 1);
        ck_assert_uint_eq(map.blocks.count, 1);
    }
    dense_map_remove(&map, SEQS);
    dense_map_fini(&map, count_release, NULL);
}
