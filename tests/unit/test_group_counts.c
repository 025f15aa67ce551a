#include <check.h>

#include "scheduler/view/view_internal.h"
#include "server/base/rng.h"
#include "tests/unit/cases.h"

enum { WORKERS = 70, STEPS = 2000 };

static struct worker workers[WORKERS];

static bool matches(const struct group_counts *counts, const uint32_t *refs)
{
    uint32_t present = 0;

    for (size_t i = 0; i < WORKERS; i++) {
        const struct presence *presence = group_counts_on(counts, &workers[i]);

        if ((presence ? presence->refs : 0) != refs[i])
            return false;
        present += refs[i] > 0;
    }
    for (uint32_t i = 0; i < counts->count; i++)
        if (group_counts_on(counts, counts->presences[i].worker) != &counts->presences[i])
            return false;
    return counts->count == present;
}

TEST(presences_match_a_reference_array_and_an_empty_table_owns_no_memory, .rows = 3)
{
    const size_t used[] = {1, 5, WORKERS};
    struct group_counts counts = {0};
    uint32_t refs[WORKERS] = {0};
    struct rng rng;

    rng_seed(&rng, 1);
    for (size_t i = 0; i < WORKERS; i++)
        workers[i].seq = rng_below(&rng, UINT32_MAX);
    for (unsigned step = 0; step < STEPS || counts.count > 0; step++) {
        size_t at = rng_below(&rng, used[_i]);

        if (step < STEPS && rng_below(&rng, 5) < 2) {
            ck_assert_ptr_eq(group_counts_hold(&counts, &workers[at])->worker, &workers[at]);
            refs[at]++;
        } else if (refs[at] > 0) {
            group_counts_release(&counts, &workers[at]);
            refs[at]--;
        }
        ck_assert(matches(&counts, refs));
    }
    ck_assert(!counts.presences && !counts.buckets);
}
