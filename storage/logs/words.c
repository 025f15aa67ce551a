#include "storage/logs/words.h"

#include <string.h>

#include "server/base/fnv.h"
#include "server/base/text.h"

enum {
    TEXT_PER_BYTE = 64, /* Bytes of text per byte of filter. */
    FILTER_MIN_BYTES = 64,
    FILTER_MAX_BYTES = 1 << 20,
    HASHES = 3,
};

static bool is_in_word(uint8_t byte)
{
    return byte >= 0x80 || byte == '_' || (byte >= '0' && byte <= '9') ||
           ((byte | 0x20) >= 'a' && (byte | 0x20) <= 'z');
}

bool word_next(struct bytes text, size_t *at, struct bytes *out)
{
    const uint8_t *base = text.base;
    size_t begin = *at;

    while (begin < text.len && !is_in_word(base[begin]))
        begin++;
    *at = begin;
    while (*at < text.len && is_in_word(base[*at]))
        ++*at;
    *out = (struct bytes){base + begin, *at - begin};
    return out->len > 0;
}

/* Sixteen bytes that are compared at once, with SIMD where available. */
typedef uint8_t lanes __attribute__((vector_size(16)));

/* Return whether the needle may start at one of the next sixteen positions, judging by its first
 * and last byte. */
static bool may_begin(const uint8_t *at, const uint8_t *needle, size_t len)
{
    lanes first, last, both;
    uint64_t halves[2];

    memcpy(&first, at, sizeof first);
    memcpy(&last, at + len - 1, sizeof last);
    both = (lanes)((first == needle[0]) & (last == needle[len - 1]));
    memcpy(halves, &both, sizeof halves);
    return (halves[0] | halves[1]) != 0;
}

const uint8_t *substring_find(struct bytes text, struct bytes needle)
{
    const uint8_t *base = text.base, *sought = needle.base;
    size_t at = 0, tried = 0;

    /* With many false candidates, switch to memmem(), which has a better worst case. */
    for (; at + sizeof(lanes) + needle.len <= text.len && tried <= at / 8 + 16;
         at += sizeof(lanes)) {
        if (!may_begin(base + at, sought, needle.len))
            continue;
        for (size_t i = at; i < at + sizeof(lanes); i++) {
            if (base[i] != sought[0] || base[i + needle.len - 1] != sought[needle.len - 1])
                continue;
            if (memcmp(base + i, sought, needle.len) == 0)
                return base + i;
            tried++;
        }
    }
    return at < text.len ? memmem(base + at, text.len - at, sought, needle.len) : NULL;
}

static uint64_t hash_of(struct bytes word, uint64_t seed)
{
    uint64_t hash = fnv_bytes(FNV_BASIS ^ seed, word);

    hash = (hash ^ hash >> 32) * 0x9e3779b97f4a7c15u;
    return hash ^ hash >> 29;
}

/* Return a hash's nth bit position, by double hashing with its two halves. */
static size_t bit_of(uint64_t hash, unsigned nth, size_t filter_len)
{
    return ((uint32_t)hash + nth * (uint32_t)(hash >> 32 | 1)) % (uint32_t)(8 * filter_len);
}

static void add_hash(uint8_t *filter, size_t len, uint64_t hash)
{
    for (unsigned i = 0; i < HASHES; i++) {
        size_t bit = bit_of(hash, i, len);

        filter[bit / 8] = (uint8_t)(filter[bit / 8] | 1u << bit % 8);
    }
}

static bool has_hash(struct bytes filter, uint64_t hash)
{
    const uint8_t *base = filter.base;

    for (unsigned i = 0; i < HASHES && filter.len > 0; i++) {
        size_t bit = bit_of(hash, i, filter.len);

        if (!(base[bit / 8] >> bit % 8 & 1))
            return false;
    }
    return true;
}

/* A trigram has two bits of one byte, in the first quarter of the filter: random text has so many
 * trigrams that they would fill all of it. */
struct trigram {
    size_t byte;
    uint8_t bits;
};

static struct trigram trigram_at(struct bytes word, size_t offset, size_t filter_len)
{
    const uint8_t *at = (const uint8_t *)word.base + offset;
    uint64_t hash = (uint64_t)(at[0] | at[1] << 8 | at[2] << 16) * 0x9e3779b97f4a7c15u;

    return (struct trigram){(size_t)((hash >> 32) * (filter_len / 4) >> 32),
                            (uint8_t)(1u << (hash >> 29 & 7) | 1u << (hash >> 26 & 7))};
}

enum { TEXT_SEED = 0, NAME_SEED = 1 };

size_t word_filter_len(size_t text_len, size_t name_count)
{
    size_t len = text_len / TEXT_PER_BYTE + 2 * name_count;

    return len < FILTER_MIN_BYTES   ? FILTER_MIN_BYTES
           : len > FILTER_MAX_BYTES ? FILTER_MAX_BYTES
                                    : len;
}

void word_filter_add(uint8_t *filter, size_t len, struct bytes text)
{
    struct bytes word;
    size_t at = 0;

    while (word_next(text, &at, &word)) {
        add_hash(filter, len, hash_of(word, TEXT_SEED));
        for (size_t i = 0; i + 3 <= word.len; i++) {
            struct trigram trigram = trigram_at(word, i, len);

            filter[trigram.byte] |= trigram.bits;
        }
    }
}

void word_filter_add_name(uint8_t *filter, size_t len, const char *name)
{
    add_hash(filter, len, hash_of(text_bytes(name), NAME_SEED));
}

bool word_filter_admits(struct bytes filter, struct bytes word)
{
    return has_hash(filter, hash_of(word, TEXT_SEED));
}

bool word_filter_admits_name(struct bytes filter, const char *name)
{
    return has_hash(filter, hash_of(text_bytes(name), NAME_SEED));
}

bool word_filter_admits_part(struct bytes filter, struct bytes part)
{
    const uint8_t *base = filter.base;

    for (size_t i = 0; i + 3 <= part.len && filter.len > 0; i++) {
        struct trigram trigram = trigram_at(part, i, filter.len);

        if ((base[trigram.byte] & trigram.bits) != trigram.bits)
            return false;
    }
    return true;
}
