#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "server/model/task/attributes.h"
#include "tests/unit/cases.h"

#define COUNT(array) (sizeof(array) / sizeof(array)[0])

TEST(each_name_is_there_once_in_order_and_the_user_s_comes_first)
{
    static const struct query_attribute expected[] = {
        {"ecs.availability-zone", "us-east-1a"},
        {"ecs.os-type", "linux"},
        {"gpu", NULL},
        {"rack", "put"},
        {"stack", "prod"},
    };
    static const char *const pairs[][2] = {
        {"stack", "prod"}, {"rack", "put"}, {"rack", "agent"},        {NULL, "lost"},
        {"gpu", NULL},     {"gpu", "2"},    {"ecs.os-type", "linux"},
    };
    Ecs__Attribute all[COUNT(pairs)], *pointers[COUNT(pairs)];
    State__Worker worker = STATE__WORKER__INIT;
    struct query_attribute *got;
    size_t count = 0;

    for (size_t i = 0; i < COUNT(pairs); i++) {
        ecs__attribute__init(&all[i]);
        all[i].name = (char *)(uintptr_t)pairs[i][0];
        all[i].value = (char *)(uintptr_t)pairs[i][1];
        pointers[i] = &all[i];
    }
    worker.zone = (char *)(uintptr_t) "us-east-1a";
    worker.put_attributes = pointers;
    worker.n_put_attributes = 2;
    worker.attributes = pointers + 2;
    worker.n_attributes = COUNT(pairs) - 2;
    got = attributes_of(&worker, &count);
    ck_assert_uint_eq(count, COUNT(expected));
    for (size_t i = 0; i < count; i++) {
        ck_assert_str_eq(got[i].name, expected[i].name);
        ck_assert_pstr_eq(got[i].value, expected[i].value);
    }
    free(got);
}

TEST(without_any_there_is_none)
{
    State__Worker worker = STATE__WORKER__INIT;
    size_t count = 1;

    free(attributes_of(&worker, &count));
    ck_assert_uint_eq(count, 0);
}

TEST(names_and_values_have_their_characters_and_128_of_them)
{
    char longest[130];

    memset(longest, 'a', 129);
    longest[129] = '\0';
    ck_assert(!attribute_name_is_valid(longest));
    ck_assert(!attribute_value_is_valid(longest));
    longest[128] = '\0';
    ck_assert(attribute_name_is_valid(longest));
    ck_assert(attribute_value_is_valid(longest));
    ck_assert(attribute_name_is_valid("aZ09-_./\\"));
    ck_assert(!attribute_name_is_valid(""));
    ck_assert(!attribute_name_is_valid("a:b"));
    ck_assert(attribute_value_is_valid("aZ09-_./\\@: b"));
    ck_assert(!attribute_value_is_valid(""));
    ck_assert(!attribute_value_is_valid(" a"));
    ck_assert(!attribute_value_is_valid("a "));
    ck_assert(!attribute_value_is_valid("a=b"));
}
