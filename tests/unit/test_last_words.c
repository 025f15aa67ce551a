#include "server/worker/logs/error_line.h"

#include <string.h>

#include "server/base/mem.h"
#include "tests/unit/cases.h"

static const struct {
    const char *why, *text, *words;
} cases[] = {
    {"the last line, without its end", "one\ntwo\r\n\n", "two"},
    {"what is not finished is a line", "one\ntwo", "two"},
    {"a traceback's headline is its last line",
     "Traceback (most recent call last):\n  File \"/app.py\", line 1, in <module>\n    import "
     "flask\n"
     "ModuleNotFoundError: No module named 'flask'\n",
     "ModuleNotFoundError: No module named 'flask'"},
    {"or its first",
     "starting\nException in thread \"main\" java.lang.IllegalStateException: no port\n"
     "\tat Main.main(Main.java:3)\n",
     "Exception in thread \"main\" java.lang.IllegalStateException: no port"},
    {"or in its midst",
     "/app/x.js:1\nthrow new Error(\"boom\")\n^\n\nError: boom\n    at Object.<anonymous>\n\n"
     "Node.js v20.1.0\n",
     "Error: boom"},
    {"go", "panic: boom\n\ngoroutine 1 [running]:\nmain.main()\n\t/x.go:4 +0x1d\nexit status 2\n",
     "panic: boom"},
    {"colours are left out", "\x1b[31mERROR\x1b[0m no\tport\n", "ERROR no port"},
    {"what is no text is made text", "a\xff\x01\xc3\xa9\xed\xa0\x80z\n", "a??é???z"},
    {"blank lines say nothing", "\n \n\r\n", NULL},
    {"nor does nothing", "", NULL},
};

TEST(the_most_informative_line_is_chosen, .rows = ROWS(cases))
{
    scope(text_free) char *words = error_line_in(cases[_i].text, strlen(cases[_i].text));

    ck_assert_pstr_eq(words, cases[_i].words);
}

TEST(a_long_line_is_cut_between_characters)
{
    scope(text_free) char *words = NULL;
    char text[1001];

    for (size_t i = 0; i < sizeof text; i++)
        text[i] = "é"[i % 2];
    words = error_line_in(text + 1, sizeof text - 2);
    ck_assert_uint_le(strlen(words), ERROR_LINE_BYTES + 8);
    ck_assert_str_eq(words + strlen(words) - 5, "é…");
}
