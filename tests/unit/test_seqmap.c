#include <check.h>
#include <stdbool.h>

#include "scheduler/view/seqmap.h"
#include "server/base/rng.h"
#include "tests/unit/cases.h"

enum { SEQS = 500 };

static int things[SEQS]; /* Their addresses are the values. */

TEST(an_empty_map_has_nothing)
{
    struct seqmap map = {0};
    size_t at = 0;

    ck_assert_ptr_null(seqmap_get(&map, 1));
    seqmap_remove(&map, 1);
    ck_assert_ptr_null(seqmap_next(&map, &at));
    seqmap_fini(&map);
}

/* Compare the map with a reference array. */
TEST(the_map_holds_exactly_the_keys_added_and_not_removed, .rows = 5)
{
    struct seqmap map = {0};
    struct rng rng;
    bool in[SEQS] = {false};
    size_t count = 0;

    rng_seed(&rng, (uint64_t)_i);
    for (int step = 0; step < 20000; step++) {
        uint64_t seq = rng_below(&rng, SEQS);

        if (in[seq])
            seqmap_remove(&map, seq * 64);
        else
            seqmap_add(&map, seq * 64, &things[seq]);
        in[seq] = !in[seq];
        count += in[seq] ? 1 : (size_t)-1;
        seq = rng_below(&rng, SEQS);
        ck_assert_ptr_eq(seqmap_get(&map, seq * 64), in[seq] ? &things[seq] : NULL);
        ck_assert_uint_eq(map.count, count);
    }
    for (uint64_t seq = 0; seq < SEQS; seq++)
        ck_assert_ptr_eq(seqmap_get(&map, seq * 64), in[seq] ? &things[seq] : NULL);
    seqmap_fini(&map);
}

TEST(a_walk_meets_everything_once)
{
    struct seqmap map = {0};
    int visits[SEQS] = {0};
    size_t at = 0;
    const int *thing;

    for (uint64_t seq = 0; seq < SEQS; seq++)
        seqmap_add(&map, seq, &things[seq]);
    while ((thing = seqmap_next(&map, &at)))
        visits[thing - things]++;
    for (int i = 0; i < SEQS; i++)
        ck_assert_int_eq(visits[i], 1);
    seqmap_fini(&map);
}
