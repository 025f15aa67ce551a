/*
 * Helpers for string fields of messages, which treat an absent string as empty.
 */
#pragma once

#include <stdbool.h>
#include <string.h>

#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

/* Return `text`, or `fallback` if it is absent or empty. */
static inline const char *text_or(const char *text, const char *fallback)
{
    return text && *text ? text : fallback;
}

static inline bool text_same(const char *text, const char *other)
{
    return strcmp(text_or(text, ""), text_or(other, "")) == 0;
}

/* Count the code points of UTF-8, which is what AWS limits. */
static inline size_t count_characters(const char *text)
{
    size_t count = 0;

    for (; text && *text; text++)
        count += (*text & 0xc0) != 0x80;
    return count;
}
