/*
 * Finds the bytes that need no escape in a JSON string: ASCII except control characters, the
 * quotation mark and the backslash.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

static inline bool json_is_plain(unsigned char c)
{
    return c >= 0x20 && c < 0x80 && c != '"' && c != '\\';
}

/* Apply json_is_plain() to eight bytes at once. A byte's top bit marks it as special: it is set in
 * non-ASCII bytes, and by a subtraction that underflows. */
static inline bool json_is_plain_word(const char *at)
{
    const uint64_t ones = UINT64_C(0x0101010101010101);
    uint64_t word;

    memcpy(&word, at, sizeof word);
    return ((word | (word - ones * 0x20) | ((word ^ ones * '"') - ones) |
             ((word ^ ones * '\\') - ones)) &
            ones * 0x80) == 0;
}

/* Return the number of plain bytes at the start of these `len` bytes. */
static inline size_t json_plain_len(const char *text, size_t len)
{
    size_t at = 0;

    while (at + sizeof(uint64_t) <= len && json_is_plain_word(text + at))
        at += sizeof(uint64_t);
    while (at < len && json_is_plain((unsigned char)text[at]))
        at++;
    return at;
}
