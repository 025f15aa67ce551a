/*
 * The FNV-1a hash. It is fast for short keys, but anyone can construct collisions. Its values are
 * stored in tables and files, and are part of resources' names, so they must never change.
 *
 * Each function continues `hash`, which starts as the basis or as a seed.
 */
#pragma once

#include <stdint.h>

#include "server/base/bytes.h"

#define FNV_BASIS   UINT64_C(0xcbf29ce484222325)
#define FNV32_BASIS UINT32_C(0x811c9dc5)

static inline uint64_t fnv_byte(uint64_t hash, uint8_t byte)
{
    return (hash ^ byte) * UINT64_C(0x100000001b3);
}

static inline uint64_t fnv_bytes(uint64_t hash, struct bytes bytes)
{
    for (size_t i = 0; i < bytes.len; i++)
        hash = fnv_byte(hash, ((const uint8_t *)bytes.base)[i]);
    return hash;
}

/* The terminating NUL is not hashed. */
static inline uint64_t fnv_text(uint64_t hash, const char *text)
{
    for (; *text; text++)
        hash = fnv_byte(hash, (uint8_t)*text);
    return hash;
}

/* Like fnv_text(), with ASCII letters in lower case. */
static inline uint64_t fnv_text_nocase(uint64_t hash, const char *text)
{
    for (; *text; text++)
        hash = fnv_byte(hash, (uint8_t)(*text >= 'A' && *text <= 'Z' ? *text - 'A' + 'a' : *text));
    return hash;
}

/* The variant of 32 bits. */
static inline uint32_t fnv32_text(uint32_t hash, const char *text)
{
    for (; *text; text++)
        hash = (hash ^ (uint8_t)*text) * UINT32_C(0x01000193);
    return hash;
}

/* Hash one whole string. */
static inline uint64_t text_hash(const char *text)
{
    return fnv_text(FNV_BASIS, text);
}
