/* Test how advised commands are completed, and the quoting of their arguments. */
#include <stdlib.h>

#include "server/base/mem.h"
#include "server/cli/advice.h"
#include "server/system/shell_word.h"
#include "tests/unit/cases.h"

static void assert_completed(const char *text, const char *expected)
{
    scope(text_free) char *completed = advice_complete(text);

    ck_assert_str_eq(completed, expected ? expected : text);
}

static const struct {
    const char *text, *completed; /* NULL: it stays as it is. */
} cluster_rows[] = {
    {"see `cais status`", "see `cais status --dir d`"},
    {"run `cat f | cais compose -f - up`", "run `cat f | cais compose -f - up --dir d`"},
    {"`cais workers remove w1`, then `cais volumes remove v`.",
     "`cais workers remove w1 --dir d`, then `cais volumes remove v --dir d`."},
    {"`cais exec t -- sh -c X`", "`cais exec t --dir d -- sh -c X`"},
    {"`cais logs web --dir d`", NULL},
    {"try `cais doctor` on its machine", NULL},
    {"`cais worker --check`, `cais manager`, `cais setup stop`, `cais lab down`", NULL},
    {"cais status, `aws ecs list-tasks`, `cais `, and an open `cais status", NULL},
    {"", NULL},
};

TEST(a_command_that_calls_the_cluster_gets_its_flags)
{
    advice_select_cluster(" --dir d");
    for (size_t i = 0; i < sizeof cluster_rows / sizeof *cluster_rows; i++)
        assert_completed(cluster_rows[i].text, cluster_rows[i].completed);
}

TEST(a_lab_is_named_unless_it_is_the_default)
{
    static const char text[] = "`cais lab down --purge`, `cais top`, `cais lab run a.lab`";

    setenv("CAIS_LAB_DIR", "/usual", 1);
    advice_select_lab("/my lab");
    assert_completed(text, "`cais lab down --purge --dir '/my lab'`, `cais top --dir '/my lab'`, "
                           "`cais lab run a.lab`");
    advice_select_lab("/usual");
    assert_completed(text, NULL);
}

TEST(a_word_is_quoted_only_if_a_shell_would_change_it)
{
    static const char *const rows[][2] = {
        {"https://m1:4510", "https://m1:4510"},
        {"", "''"},
        {"it's $HOME", "'it'\\''s $HOME'"},
        {"[::1]", "'[::1]'"},
        {"~", "'~'"},
    };

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        scope(buffer_fini) struct buffer line = {0};

        shell_append_word(&line, rows[i][0]);
        ck_assert_str_eq(buffer_text(&line), rows[i][1]);
    }
}
