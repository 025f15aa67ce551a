#include <check.h>

#include "storage/short_number.h"
#include "tests/unit/cases.h"

static struct key round_trip(uint64_t value)
{
    struct key key = {0};
    struct bytes left;
    uint64_t parsed;

    short_number_add(&key, value);
    for (size_t len = 0; len < key.len; len++)
        ck_assert(!short_number_take(&(struct bytes){key.at, len}, &parsed));
    left = (struct bytes){key.at, key.len + 1};
    ck_assert(short_number_take(&left, &parsed));
    ck_assert_uint_eq(parsed, value);
    ck_assert_ptr_eq(left.base, key.at + key.len);
    ck_assert_uint_eq(left.len, 1);
    return key;
}

TEST(the_stored_format_is_fixed)
{
    const struct key zero = round_trip(0), medium = round_trip(0x10203);

    ck_assert_uint_eq(zero.len, 1);
    ck_assert_uint_eq(zero.at[0], 0);
    ck_assert_mem_eq(medium.at, "\3\1\2\3", 4);
    ck_assert_uint_eq(round_trip(UINT64_MAX).len, 9);
}

TEST(byte_order_is_numeric_order)
{
    for (uint64_t power = 1; power; power <<= 1) {
        const struct key lower = round_trip(power - 1), higher = round_trip(power);

        ck_assert_int_lt(memcmp(lower.at, higher.at, lower.len), 0);
    }
}

TEST(more_than_eight_bytes_are_refused)
{
    const uint8_t stored[16] = {9};

    ck_assert(!short_number_take(&(struct bytes){stored, sizeof stored}, &(uint64_t){0}));
}
