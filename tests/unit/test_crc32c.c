/* Tests that every way of computing CRC-32C gives the standard result. */
#include "server/base/crc32c.h"
#include "server/base/rng.h"
#include "tests/unit/cases.h"

TEST(it_has_the_standard_check_value)
{
    ck_assert_uint_eq(crc32c(0, "123456789", 9), 0xe3069283);
}

TEST(blocks_and_words_give_the_same_result_as_single_bytes)
{
    uint8_t bytes[2000];
    uint32_t expected = 7;
    struct rng rng;

    rng_seed(&rng, 1);
    for (size_t len = 1; len < sizeof bytes; len++) {
        bytes[len] = (uint8_t)rng_next(&rng);
        expected = crc32c(expected, bytes + len, 1);
        ck_assert_uint_eq(crc32c(7, bytes + 1, len), expected);
    }
}
