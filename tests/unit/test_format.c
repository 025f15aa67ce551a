#include <check.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "server/base/bytes.h"
#include "server/base/format.h"
#include "server/base/mem.h"
#include "tests/unit/cases.h"

static void check_as_libc(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Compare with vsnprintf for every buffer size around the string's length. */
static void check_as_libc(const char *format, ...)
{
    for (size_t size = 1; size < 64; size++) {
        char ours[64], theirs[64];
        va_list args;
        size_t len;

        memset(ours, '#', sizeof ours);
        memset(theirs, '#', sizeof theirs);
        va_start(args, format);
        len = format_into(ours, size, format, args);
        ck_assert_int_eq((int)len, vsnprintf(theirs, size, format, args));
        va_end(args);
        ck_assert_mem_eq(ours, theirs, sizeof ours);
    }
}

TEST(texts_are_what_the_c_library_makes)
{
    check_as_libc("%s", "");
    check_as_libc("nothing to fill in");
    check_as_libc("arn:aws:ecs:%s:%s:task-definition/%s:%u", "us-east-1", "0", "%s", 17u);
    check_as_libc("%u%u %u", 0u, 10u, UINT_MAX);
    check_as_libc("%s is %d%% of %5s, %.*s", "this", -3, "it", 2, "cut");
}

TEST(long_texts_are_whole)
{
    char text[2 * FORMAT_SHORT_BYTES] = "";

    for (size_t len = 0; len < sizeof text - 1; text[len++] = 'x') {
        scope(text_free) char *joined = mem_format("%s.", text);
        scope(text_free) char *printed = mem_format("%s%c", text, '.');
        scope(buffer_fini) struct buffer buffer = {0};

        buffer_append_format(&buffer, "%s.", text);
        ck_assert_uint_eq(strlen(joined), len + 1);
        ck_assert_int_eq(joined[len], '.');
        ck_assert_str_eq(printed, joined);
        ck_assert_str_eq(buffer_text(&buffer), joined);
    }
}

TEST(a_buffer_may_be_appended_to_itself)
{
    scope(buffer_fini) struct buffer buffer = {0};

    buffer_append_text(&buffer, "x");
    for (int i = 0; i < 12; i++)
        buffer_append_format(&buffer, "%s", buffer_text(&buffer));
    ck_assert_uint_eq(strspn(buffer_text(&buffer), "x"), 1 << 12);
}
