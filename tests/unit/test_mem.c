/*
 * Tests growing arrays: they keep their elements, and always have space for the next one.
 */
#include <check.h>
#include <malloc.h>

#include "server/base/mem.h"
#include "tests/unit/cases.h"

static const size_t counts[] = {1, 2, 3, 4, 5, 1024, 1025};

TEST(a_grown_array_keeps_its_elements, .rows = ROWS(counts))
{
    size_t *items = NULL;

    for (size_t count = 0; count < counts[_i]; count++) {
        items = mem_grow(items, count, sizeof *items);
        ck_assert_uint_gt(malloc_usable_size(items) / sizeof *items, count);
        items[count] = count;
    }
    for (size_t i = 0; i < counts[_i]; i++)
        ck_assert_uint_eq(items[i], i);
    free(items);
}

static const struct {
    size_t count, capacity, new_capacity;
} reservations[] = {
    {0, 0, 4},  /* The first element. */
    {3, 4, 4},  /* The last free one. */
    {4, 4, 8},  /* Full. */
    {0, 8, 8},  /* Emptied. */
    {9, 4, 18}, /* An index beyond the end. */
};

TEST(reserving_doubles_only_a_full_array, .rows = ROWS(reservations))
{
    size_t capacity = reservations[_i].capacity;
    size_t *items = mem_new_array(size_t, capacity);

    mem_reserve(items, reservations[_i].count, capacity);
    ck_assert_uint_eq(capacity, reservations[_i].new_capacity);
    ck_assert_uint_ge(malloc_usable_size(items) / sizeof *items, capacity);
    free(items);
}
