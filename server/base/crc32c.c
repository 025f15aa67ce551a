#include "server/base/crc32c.h"

/* Process one nibble per step, which keeps the table small enough to read and to stay in the cache.
 * Each entry is the remainder of its index under the reflected polynomial 0x82f63b78. */
static const uint32_t nibbles[16] = {
    0x00000000, 0x105ec76f, 0x20bd8ede, 0x30e349b1, 0x417b1dbc, 0x5125dad3, 0x61c69362, 0x7198540d,
    0x82f63b78, 0x92a8fc17, 0xa24bb5a6, 0xb21572c9, 0xc38d26c4, 0xd3d3e1ab, 0xe330a81a, 0xf36e6f75,
};

static uint32_t crc_with_table(uint32_t crc, const uint8_t *at, size_t len)
{
    while (len-- > 0) {
        crc ^= *at++;
        crc = crc >> 4 ^ nibbles[crc & 15];
        crc = crc >> 4 ^ nibbles[crc & 15];
    }
    return crc;
}

#if defined(__x86_64__)
#include <nmmintrin.h>
#include <wmmintrin.h>

enum { LANE_BYTES = 128, BLOCK_BYTES = 3 * LANE_BYTES };

/* The remainders of x^(8n - 33), for n of one lane and of two. */
#define PAST_ONE_LANE  0x0d3b6092u
#define PAST_TWO_LANES 0xb9e02b86u

static uint64_t word_at(const uint8_t *at)
{
    uint64_t word;

    __builtin_memcpy(&word, at, sizeof word);
    return word;
}

/* Advance a CRC past as many zero bytes as `factor` stands for. */
__attribute__((target("sse4.2,pclmul"))) static uint64_t advance(uint64_t crc, uint32_t factor)
{
    __m128i product =
        _mm_clmulepi64_si128(_mm_cvtsi64_si128((int64_t)crc), _mm_cvtsi64_si128(factor), 0);

    return _mm_crc32_u64(0, (uint64_t)_mm_cvtsi128_si64(product));
}

/* The crc32 instruction takes three cycles, but the CPU can start one in each. So three lanes are
 * computed side by side, and then combined. */
__attribute__((target("sse4.2,pclmul"))) static uint64_t crc_of_block(uint64_t crc,
                                                                      const uint8_t *at)
{
    uint64_t second = 0, third = 0;

    for (const uint8_t *end = at + LANE_BYTES; at < end; at += 8) {
        crc = _mm_crc32_u64(crc, word_at(at));
        second = _mm_crc32_u64(second, word_at(at + LANE_BYTES));
        third = _mm_crc32_u64(third, word_at(at + LANE_BYTES + LANE_BYTES));
    }
    return advance(crc, PAST_TWO_LANES) ^ advance(second, PAST_ONE_LANE) ^ third;
}

/* Compute the same result with the CPU's crc32 instruction, eight bytes per step. */
__attribute__((target("sse4.2"))) static uint32_t crc_with_sse42(uint32_t crc, const uint8_t *at,
                                                                 size_t len)
{
    uint64_t wide = crc;

    for (; len >= BLOCK_BYTES && __builtin_cpu_supports("pclmul");
         at += BLOCK_BYTES, len -= BLOCK_BYTES)
        wide = crc_of_block(wide, at);
    for (; len >= 8; at += 8, len -= 8)
        wide = _mm_crc32_u64(wide, word_at(at));
    crc = (uint32_t)wide;
    while (len-- > 0)
        crc = _mm_crc32_u8(crc, *at++);
    return crc;
}
#endif

uint32_t crc32c(uint32_t crc, const void *base, size_t len)
{
    crc = ~crc;
#if defined(__x86_64__)
    if (__builtin_cpu_supports("sse4.2"))
        return ~crc_with_sse42(crc, base, len);
#endif
    return ~crc_with_table(crc, base, len);
}
