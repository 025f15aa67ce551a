/*
 * Tests decimal number parsing: accepted syntax and range limits.
 */
#include <check.h>

#include "server/base/number.h"
#include "tests/unit/cases.h"

enum { UNTOUCHED = 77 };

static const struct {
    const char *text;
    uint64_t min, max, value;
} numbers[] = {
    {"0", 0, 9, 0},
    {"010", 0, 99, 10},
    {"5", 5, 5, 5},
    {"18446744073709551615", 0, UINT64_MAX, UINT64_MAX},
    {"18446744073709551616", 0, UINT64_MAX, UNTOUCHED},
    {"4", 5, 9, UNTOUCHED},
    {"10", 5, 9, UNTOUCHED},
    {"", 0, 9, UNTOUCHED},
    {" 1", 0, 9, UNTOUCHED},
    {"1 ", 0, 9, UNTOUCHED},
    {"+1", 0, 9, UNTOUCHED},
    {"-1", 0, UINT64_MAX, UNTOUCHED},
    {"0x1", 0, 9, UNTOUCHED},
};

TEST(only_digits_within_the_range_are_a_number, .rows = ROWS(numbers))
{
    uint64_t value = UNTOUCHED;
    bool is_number = number_parse(numbers[_i].text, numbers[_i].min, numbers[_i].max, &value);

    ck_assert_uint_eq(value, numbers[_i].value);
    ck_assert(is_number == (value != UNTOUCHED));
}

TEST(a_number_does_not_wrap_at_32_bits)
{
    uint32_t value = 0;

    ck_assert(number_parse_u32("4294967295", 0, UINT32_MAX, &value));
    ck_assert(!number_parse_u32("4294967297", 0, UINT32_MAX, &value));
    ck_assert_uint_eq(value, UINT32_MAX);
}

TEST(scanning_returns_the_rest)
{
    uint64_t value = 0;

    ck_assert_pstr_eq(number_scan("200/s", 1, 200, &value), "/s");
    ck_assert_ptr_null(number_scan("201/s", 1, 200, &value));
    ck_assert_uint_eq(value, 200);
}

TEST(a_prefix_may_follow_spaces_or_be_missing)
{
    ck_assert_uint_eq(number_prefix("\t42 kB\n"), 42);
    ck_assert_uint_eq(number_prefix("max\n"), 0);
}
