#include <check.h>
#include <stdio.h>
#include <stdlib.h>

#include "scheduler/view/textmap.h"
#include "server/base/rng.h"
#include "tests/unit/cases.h"

enum { KEYS = 300, STEPS = 20000 };

/* Compare the map with a reference array while keys are added and removed. */
TEST(it_holds_what_was_added_and_not_removed)
{
    static char keys[KEYS][8];
    int present[KEYS] = {0};
    struct textmap map = {0};
    size_t count = 0;
    struct rng rng;

    rng_seed(&rng, 1);
    for (int i = 0; i < KEYS; i++)
        snprintf(keys[i], sizeof keys[i], "k%d", i);
    for (int step = 0; step < STEPS; step++) {
        size_t at = rng_below(&rng, KEYS), probe = rng_below(&rng, KEYS);

        if (present[at])
            textmap_remove(&map, keys[at]);
        else
            textmap_add(&map, keys[at], keys[at]);
        present[at] = !present[at];
        count += present[at] ? 1 : (size_t)-1;
        ck_assert_uint_eq(map.count, count);
        ck_assert_ptr_eq(textmap_get(&map, keys[probe]), present[probe] ? keys[probe] : NULL);
    }
    textmap_fini(&map);
}

TEST(an_empty_one_has_nothing)
{
    struct textmap map = {0};

    ck_assert_ptr_null(textmap_get(&map, ""));
    textmap_remove(&map, "");
    textmap_add(&map, "", &map);
    ck_assert_ptr_eq(textmap_get(&map, ""), &map);
    textmap_fini(&map);
    ck_assert_ptr_null(textmap_get(&map, ""));
}
