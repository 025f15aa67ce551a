/*
 * Tests skipping and refusing byte order marks.
 */
#include <check.h>

#include "server/base/bom.h"
#include "server/base/text.h"
#include "tests/unit/cases.h"

static const struct {
    const char *text;
    size_t skipped;
    bool is_utf16;
} texts[] = {
    {"", 0, false},
    {"text", 0, false},
    {"\xef\xbb\xbftext", 3, false},
    {"\xef\xbb\xbf", 3, false},
    {"\xef\xbb", 0, false},
    {" \xef\xbb\xbf", 0, false},
    {"\xff\xfet", 0, true},
    {"\xfe\xff", 0, true},
    {"\xff", 0, false},
};

TEST(a_mark_counts_only_whole_and_at_the_start, .rows = ROWS(texts))
{
    const char *text = texts[_i].text, *rest = text + texts[_i].skipped;
    const char *error = texts[_i].is_utf16 ? "the file is UTF-16: save it as UTF-8" : NULL;
    scope(buffer_fini) struct buffer buffer = {0};

    ck_assert_uint_eq(bom_length(text), texts[_i].skipped);
    ck_assert_ptr_eq(bom_skip(text_bytes(text)).base, rest);
    ck_assert_uint_eq(bom_skip(text_bytes(text)).len, strlen(rest));
    ck_assert_pstr_eq(bom_check(text_bytes(text)), error);
    buffer_append_text(&buffer, text);
    ck_assert_pstr_eq(bom_remove(&buffer), error);
    ck_assert_str_eq(buffer_text(&buffer), rest);
}
