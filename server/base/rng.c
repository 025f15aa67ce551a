#include "server/base/rng.h"

#include <endian.h>
#include <stdio.h>
#include <string.h>

#include "server/base/hex.h"
#include "server/base/must.h"

/* splitmix64: derives a good state from any seed, including 0. */
static uint64_t splitmix64(uint64_t *seed)
{
    uint64_t z = (*seed += 0x9e3779b97f4a7c15u);

    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9u;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebu;
    return z ^ (z >> 31);
}

static uint64_t rotate(uint64_t value, int by)
{
    return value << by | value >> (64 - by);
}

void rng_seed(struct rng *rng, uint64_t seed)
{
    for (int i = 0; i < 4; i++)
        rng->state[i] = splitmix64(&seed);
}

uint64_t rng_next(struct rng *rng)
{
    uint64_t *s = rng->state;
    uint64_t result = rotate(s[0] + s[3], 23) + s[0];
    uint64_t t = s[1] << 17;

    s[2] ^= s[0];
    s[3] ^= s[1];
    s[1] ^= s[2];
    s[0] ^= s[3];
    s[2] ^= t;
    s[3] = rotate(s[3], 45);
    return result;
}

uint64_t rng_below(struct rng *rng, uint64_t bound)
{
    uint64_t limit, value;

    must(bound > 0);
    limit = UINT64_MAX - UINT64_MAX % bound;
    do
        value = rng_next(rng);
    /* Reject the incomplete last interval, which would favour small numbers. */
    while (value >= limit);
    return value % bound;
}

void rng_id(struct rng *rng, char out[33])
{
    /* As arguments of one call, the order of the two draws would depend on the compiler. */
    unsigned long long low = rng_next(rng);
    unsigned long long high = rng_next(rng);

    snprintf(out, 33, "%016llx%016llx", high, low);
}

void rng_uuid(struct rng *rng, char out[37])
{
    static const size_t groups[] = {8, 4, 4, 4, 12};
    uint64_t words[2];
    char digits[33], *from = digits;

    words[0] = htobe64((rng_next(rng) & ~UINT64_C(0xf000)) | 0x4000);          /* UUID version. */
    words[1] = htobe64((rng_next(rng) & UINT64_MAX >> 2) | UINT64_C(1) << 63); /* UUID variant. */
    hex_put((const uint8_t *)words, sizeof words, digits);
    for (size_t i = 0; i < sizeof groups / sizeof *groups; i++) {
        memcpy(out, from, groups[i]);
        from += groups[i];
        out += groups[i];
        *out++ = '-';
    }
    out[-1] = '\0';
}
