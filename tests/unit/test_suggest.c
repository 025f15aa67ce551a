/* Tests which word is suggested for a mistyped one. */
#include <check.h>
#include <string.h>

#include "server/base/suggest.h"
#include "tests/unit/cases.h"

static const char *const words[] = {"up",   "serve",       "services",  NULL,
                                    "logs", "environment", "depends_on"};

TEST(the_nearest_word_is_suggested_if_it_is_near)
{
    static const struct {
        const char *word, *reason, *expected;
    } rows[] = {
        {"sevre", "swapped letters", "serve"},
        {"service", "the nearer of two", "services"},
        {"log", "a missing letter", "logs"},
        {"upp", "an extra letter", "up"},
        {"depends-on", "a wrong letter", "depends_on"},
        {"enviromnet", "two edits in a long word", "environment"},
        {"UP", "case", "up"},
        {"env", "an abbreviation", "environment"},
        {"cp", "half of a short word", "nothing"},
        {"frobnicate", "no likeness", "nothing"},
        {"", "empty", "nothing"},
    };

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const char *found = suggest_nearest(rows[i].word, words, sizeof words / sizeof *words);

        ck_assert_msg(strcmp(found ? found : "nothing", rows[i].expected) == 0, "%s",
                      rows[i].reason);
    }
}

TEST(a_very_long_word_is_near_to_nothing)
{
    char word[1000] = {0};
    const char *const itself[] = {word};

    memset(word, 'a', sizeof word - 1);
    ck_assert_ptr_null(suggest_nearest(word, words, sizeof words / sizeof *words));
    ck_assert_ptr_null(suggest_nearest("a", itself, 1));
}
