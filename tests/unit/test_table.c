#include <check.h>
#include <stdio.h>
#include <stdlib.h>

#include "server/cli/table.h"
#include "tests/unit/cases.h"

static char *printed(const struct table *table)
{
    char *text = NULL;
    size_t len;
    FILE *to = open_memstream(&text, &len);

    table_print(table, to);
    fclose(to);
    return text;
}

TEST(columns_are_as_wide_as_their_widest_cell)
{
    scope(table_free) struct table *table = table_new("NAME", "PID", "ZONE", NULL);
    char *text;

    table_add(table, "m1");
    table_add_number(table, 1234567);
    table_add(table, "us-east-1a");
    table_add(table, "a-longer-one");
    table_add(table, NULL);
    table_add(table, "b");
    text = printed(table);
    ck_assert_str_eq(text, "NAME          PID      ZONE\n"
                           "m1            1234567  us-east-1a\n"
                           "a-longer-one  -        b\n");
    free(text);
}

TEST(a_table_without_rows_is_its_head)
{
    scope(table_free) struct table *table = table_new("A", "B", NULL);
    char *text = printed(table);

    ck_assert_str_eq(text, "A  B\n");
    free(text);
}

TEST(cells_do_not_move_the_cursor_and_count_as_seen)
{
    scope(table_free) struct table *table = table_new("A", "B", NULL);
    char *text;

    table_add(table, "x\n\033[2J");
    table_add(table, "caf\xc3\xa9");
    table_add(table, "\xc3\xa9\xc3\xa9\xc3\xa9\xc3\xa9\xc3\xa9\xc3\xa9");
    table_add(table, "");
    text = printed(table);
    ck_assert_str_eq(text, "A       B\n"
                           "x??[2J  caf\xc3\xa9\n"
                           "\xc3\xa9\xc3\xa9\xc3\xa9\xc3\xa9\xc3\xa9\xc3\xa9  -\n");
    free(text);
}

TEST(times_are_utc_and_none_is_none)
{
    scope(table_free) struct table *table = table_new("AT", "OR", NULL);
    char *text;

    table_add_time(table, 1700000000.75);
    table_add_time(table, 0);
    text = printed(table);
    ck_assert_str_eq(text, "AT                   OR\n"
                           "2023-11-14 22:13:20  -\n");
    free(text);
}
