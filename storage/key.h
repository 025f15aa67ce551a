/*
 * Keys of the state tables: big-endian numbers, ids as 16 bytes, and names verbatim.
 *
 * The longest has KEY_BYTES_MAX; LMDB allows 511. External input is checked by key_name_fits() or
 * key_id() before it becomes part of a key.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "proto/limits/names.h"
#include "server/base/bytes.h"
#include "server/base/endian.h"
#include "server/base/must.h"

enum {
    KEY_BYTES_MAX = 392, /* The key of a repository's image, which has two names. */
    KEY_ID_BYTES = 16,
};

struct key {
    size_t len;
    uint8_t at[KEY_BYTES_MAX];
};

static inline void key_add(struct key *key, const void *base, size_t len)
{
    must(len <= KEY_BYTES_MAX - key->len);
    memcpy(key->at + key->len, base, len);
    key->len += len;
}

static inline void key_add_byte(struct key *key, uint8_t value)
{
    key_add(key, &value, 1);
}

static inline void key_add_u64(struct key *key, uint64_t value)
{
    uint8_t at[8];

    be64_put(at, value);
    key_add(key, at, sizeof at);
}

static inline void key_add_u32(struct key *key, uint32_t value)
{
    uint8_t at[4];

    be32_put(at, value);
    key_add(key, at, sizeof at);
}

static inline void key_add_text(struct key *key, const char *text)
{
    key_add(key, text, strlen(text));
}

static inline struct bytes key_bytes(const struct key *key)
{
    return (struct bytes){key->at, key->len};
}

static inline void key_seq(struct key *key, uint64_t seq)
{
    key->len = 0;
    key_add_u64(key, seq);
}

static inline void key_seqs(struct key *key, uint64_t first, uint64_t second)
{
    key_seq(key, first);
    key_add_u64(key, second);
}

/* Return whether this string, which may be NULL, has 1 to 255 bytes and so may be (part of) a
 * key. */
static inline bool key_name_fits(const char *text)
{
    return text && *text && strnlen(text, LIMIT_NAME_CHARS + 1) <= LIMIT_NAME_CHARS;
}

/* Return the value of a lower-case hex digit, or -1. Ids are random, so a branch between digits and
 * letters would be mispredicted. */
static inline int key_hex_digit(char c)
{
    static const uint8_t plus_one[UINT8_MAX + 1] = {['0'] = 1, 2,  3,          4,  5,  6,  7,  8,
                                                    9,         10, ['a'] = 11, 12, 13, 14, 15, 16};

    return plus_one[(uint8_t)c] - 1;
}

/* Build the key for a task or worker id. Returns false unless `id` is 32 lower-case hex digits. */
static inline bool key_id(struct key *key, const char *id)
{
    key->len = 0;
    if (!id || strnlen(id, 2 * KEY_ID_BYTES + 1) != 2 * KEY_ID_BYTES)
        return false;
    for (size_t i = 0; i < KEY_ID_BYTES; i++) {
        int high = key_hex_digit(id[2 * i]);
        int low = key_hex_digit(id[2 * i + 1]);

        if (high < 0 || low < 0)
            return false;
        key->at[i] = (uint8_t)(high << 4 | low);
    }
    key->len = KEY_ID_BYTES;
    return true;
}
