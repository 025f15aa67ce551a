#include <check.h>
#include <string.h>

#include "server/base/base64.h"
#include "tests/unit/cases.h"

/* Test vectors from RFC 4648. */
static const char *const pairs[][2] = {
    {"", ""},
    {"f", "Zg=="},
    {"fo", "Zm8="},
    {"foo", "Zm9v"},
    {"foob", "Zm9vYg=="},
    {"fooba", "Zm9vYmE="},
    {"foobar", "Zm9vYmFy"},
};

TEST(bytes_become_a_text_and_the_same_bytes_again, .rows = ROWS(pairs))
{
    scope(buffer_fini) struct buffer text = {0}, bytes = {0};
    const char *from = pairs[_i][0];

    base64_append((struct bytes){from, strlen(from)}, &text);
    ck_assert_str_eq(buffer_text(&text), pairs[_i][1]);
    ck_assert(base64_read(buffer_text(&text), &bytes));
    ck_assert_str_eq(buffer_text(&bytes), from);
}

TEST(every_byte_comes_back)
{
    scope(buffer_fini) struct buffer text = {0}, bytes = {0};
    uint8_t all[256];

    for (size_t i = 0; i < sizeof all; i++)
        all[i] = (uint8_t)i;
    base64_append((struct bytes){all, sizeof all}, &text);
    ck_assert(base64_read(buffer_text(&text), &bytes));
    ck_assert_uint_eq(bytes.len, sizeof all);
    ck_assert_mem_eq(bytes.base, all, sizeof all);
}

/* Too short, an invalid character, padding in the middle, bits after the last byte, only
 * padding. */
static const char *const invalid[] = {"Zg", "Zm9v!A==", "Zg==Zg==", "Zh==", "Zm9=", "====", "Z==="};

TEST(invalid_base64_appends_nothing, .rows = ROWS(invalid))
{
    scope(buffer_fini) struct buffer bytes = {0};

    buffer_append_text(&bytes, "x");
    ck_assert(!base64_read(invalid[_i], &bytes));
    ck_assert_uint_eq(bytes.len, 1);
}
