/*
 * Helpers for string fields of messages, which treat an absent string as empty.
 */
#pragma once

#include <stdbool.h>
#include <string.h>

/* Return `text`, or `fallback` if it is absent or empty. */
static inline const char *text_or(const char *text, const char *fallback)
{
    return text && *text ? text : fallback;
}

static inline bool text_same(const char *text, const char *other)
{
    return strcmp(text_or(text, ""), text_or(other, "")) == 0;
}
