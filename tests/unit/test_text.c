/*
 * Test the small string functions, including the boundaries of strings and lists.
 */
#include <check.h>

#include "server/base/text.h"
#include "tests/unit/cases.h"

static const struct {
    const char *text, *part;
    bool starts, ends;
} parts[] = {
    {"abc", "", true, true},    {"abc", "ab", true, false},    {"abc", "bc", false, true},
    {"abc", "abc", true, true}, {"abc", "abcd", false, false}, {"abc", "AB", false, false},
    {"", "a", false, false},
};

TEST(prefixes_and_suffixes_are_found, .rows = ROWS(parts))
{
    ck_assert(text_starts_with(parts[_i].text, parts[_i].part) == parts[_i].starts);
    ck_assert(text_ends_with(parts[_i].text, parts[_i].part) == parts[_i].ends);
}

TEST(null_equals_nothing)
{
    ck_assert(text_equals("", ""));
    ck_assert(!text_equals(NULL, ""));
}

TEST(a_list_is_searched_to_its_end_for_the_whole_text)
{
    static const char *const list[] = {"one", "two", NULL};
    char *const array[] = {"one", "two"};

    ck_assert(text_in_list("two", list));
    ck_assert(!text_in_list("tw", list));
    ck_assert(text_in_array("two", array, 2));
    ck_assert(!text_in_array("two", array, 1));
    ck_assert(!text_in_array("one", NULL, 0));
}
