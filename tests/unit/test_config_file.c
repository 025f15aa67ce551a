#include <check.h>

#include "server/base/mem.h"
#include "server/setup/config_file.h"
#include "server/setup/defaults.h"
#include "tests/unit/cases.h"

static void assert_text(const struct config_file *file, const char *expected)
{
    scope(text_free) char *text = config_file_text(file);

    ck_assert_str_eq(text, expected);
}

TEST(an_edit_leaves_the_other_lines_as_they_are)
{
    scope(config_file_free) struct config_file *file = config_file_new(
        "\xef\xbb\xbfname=a # mine\r\nzone = x\n\nnonsense\nzone = y\n# dir = /old");

    ck_assert_str_eq(config_file_get(file, "name"), "a");
    ck_assert_str_eq(config_file_get(file, "zone"), "y");
    ck_assert_ptr_null(config_file_get(file, "dir"));
    config_file_set(file, "zone", (const char *[]){"z"}, 1);
    config_file_set(file, "dir", (const char *[]){"/new"}, 1);
    assert_text(file,
                "\xef\xbb\xbfname=a # mine\r\nzone = z\n\nnonsense\n# dir = /old\ndir = /new\n");
}

TEST(repeated_settings_are_compared_from_the_end)
{
    scope(config_file_free) struct config_file *file = config_file_new("a = 1\nb = 1\na = 2\n");

    ck_assert(config_file_has(file, "a", (const char *[]){"2"}, 1));
    ck_assert(config_file_has(file, "a", (const char *[]){"1", "2"}, 2));
    ck_assert(!config_file_has(file, "a", (const char *[]){"1"}, 1));
    ck_assert(!config_file_has(file, "a", (const char *[]){"0", "1", "2"}, 3));
}

static const struct {
    const char *value;
    bool fits;
} values[] = {
    {"a # b", true},
    {" a ", true},
    {"\"a\"", true},
    {"say \"a\" # b", true},
    {"a\nprivileged = true", false},
    {"a\rb", false},
    {"\"a\" 'b' # c", false},
};

TEST(a_value_is_read_as_it_was_given_or_refused, .rows = ROWS(values))
{
    scope(config_file_free) struct config_file *file = config_file_new("");

    ck_assert_int_eq(config_file_can_hold(values[_i].value), values[_i].fits);
    config_file_set(file, "a", &values[_i].value, 1);
    ck_assert_pstr_eq(config_file_get(file, "a"), values[_i].fits ? values[_i].value : NULL);
}

TEST(only_passing_lines_are_dropped)
{
    scope(config_file_free) struct config_file *file = config_file_new("join = mine\n");

    ck_assert(!config_file_drop_temporary(file));
    config_file_add_temporary(file, "bootstrap", "true");
    ck_assert_str_eq(config_file_get(file, "bootstrap"), "true");
    ck_assert(config_file_drop_temporary(file));
    assert_text(file, "join = mine\n");
}

static const char *const addresses[][2] = {
    {"a", "a:7"},         {"a:1", "a:1"},         {"fd00::1", "[fd00::1]:7"},
    {"[::1]", "[::1]:7"}, {"[::1]:1", "[::1]:1"},
};

TEST(a_host_gets_the_usual_port, .rows = ROWS(addresses))
{
    scope(text_free) char *address = setup_with_port(addresses[_i][0], 7);

    ck_assert_str_eq(address, addresses[_i][1]);
}
