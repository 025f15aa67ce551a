/*
 * Small functions on C strings. All comparisons are case-sensitive.
 */
#pragma once

#include <stdbool.h>
#include <string.h>

#include "server/base/bytes.h"

/* False if `text` is NULL. */
static inline bool text_equals(const char *text, const char *expected)
{
    return text && strcmp(text, expected) == 0;
}

static inline bool text_starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static inline bool text_ends_with(const char *text, const char *suffix)
{
    size_t len = strlen(text), suffix_len = strlen(suffix);

    return len >= suffix_len && strcmp(text + len - suffix_len, suffix) == 0;
}

/* Return whether a NULL-terminated list contains `text`. */
static inline bool text_in_list(const char *text, const char *const *list)
{
    while (*list && strcmp(*list, text) != 0)
        list++;
    return *list != NULL;
}

/* Return whether an array, such as a repeated field of a message, contains `text`. */
static inline bool text_in_array(const char *text, char *const *array, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(array[i], text) == 0)
            return true;
    return false;
}

/* For qsort() and bsearch() on an array of pointers to strings. */
static inline int text_compare_indirect(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Return the string's bytes without the NUL. The result points into `text`. */
static inline struct bytes text_bytes(const char *text)
{
    return (struct bytes){text, strlen(text)};
}
