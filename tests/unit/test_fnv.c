/*
 * Tests FNV-1a against its published vectors, because stored values depend on it.
 */
#include <check.h>

#include "server/base/fnv.h"
#include "server/base/text.h"
#include "tests/unit/cases.h"

static const struct {
    const char *text;
    uint64_t hash;
    uint32_t hash32;
} vectors[] = {
    {"", 0xcbf29ce484222325, 0x811c9dc5},
    {"a", 0xaf63dc4c8601ec8c, 0xe40c292c},
    {"foobar", 0x85944171f73967e8, 0xbf9cf968},
    {"\xff", 0xaf64724c8602eb6e, 0x7a0b824e}, /* Negative where char is signed. */
};

TEST(hashes_match_the_vectors, .rows = ROWS(vectors))
{
    const char *text = vectors[_i].text;

    ck_assert_uint_eq(text_hash(text), vectors[_i].hash);
    ck_assert_uint_eq(fnv_bytes(FNV_BASIS, text_bytes(text)), vectors[_i].hash);
    ck_assert_uint_eq(fnv_text_nocase(FNV_BASIS, text), vectors[_i].hash);
    ck_assert_uint_eq(fnv32_text(FNV32_BASIS, text), vectors[_i].hash32);
}

TEST(a_hash_can_be_continued)
{
    ck_assert_uint_eq(fnv_text(fnv_byte(text_hash("fo"), 'o'), "bar"), text_hash("foobar"));
}

TEST(only_ascii_letters_lose_their_case)
{
    ck_assert_uint_eq(fnv_text_nocase(FNV_BASIS, "@AZ[\xc4"), text_hash("@az[\xc4"));
}
