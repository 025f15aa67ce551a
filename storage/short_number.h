/*
 * Numbers without their leading zero bytes, for tables that have an entry for each task. One byte
 * gives the length, and that many follow, big-endian. Their byte order is their numeric order, and
 * none is a prefix of another.
 */
#pragma once

#include "storage/key.h"

static inline void short_number_add(struct key *key, uint64_t value)
{
    int len = value ? 8 - __builtin_clzll(value) / 8 : 0;

    key_add_byte(key, (uint8_t)len);
    while (len-- > 0)
        key_add_byte(key, (uint8_t)(value >> 8 * len));
}

/* Consume a number from *left. Returns false if it does not start with one. */
static inline bool short_number_take(struct bytes *left, uint64_t *out)
{
    const uint8_t *at = left->base;

    if (left->len == 0 || at[0] > 8 || at[0] >= left->len)
        return false;
    *out = 0;
    for (size_t i = 1; i <= at[0]; i++)
        *out = *out << 8 | at[i];
    *left = (struct bytes){at + 1 + at[0], left->len - 1 - at[0]};
    return true;
}
