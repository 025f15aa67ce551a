/*
 * Finds keys by the words in them. A word is a NUL-terminated string, and a key is identified by a
 * number.
 *
 * Words are not stored: a key is listed in the bucket of each word's hash. So a bucket has all keys
 * with a given word, and a few others.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "server/base/bytes.h"

#define WORD_INDEX_REMOVED UINT32_MAX

struct word_bucket {
    uint32_t *numbers; /* In insertion order. */
    uint32_t count, capacity;
};

/* All zeroes is an empty index. */
struct word_index {
    struct word_bucket *buckets;
};

void word_index_fini(struct word_index *index);

void word_index_add(struct word_index *index, struct bytes key, uint32_t number);
/* Change each number n to renumbered[n], or remove it if that is WORD_INDEX_REMOVED. */
void word_index_renumber(struct word_index *index, const uint32_t *renumbered);

/* Return the smallest bucket that has all keys with all of these words. `count` must be at least 1.
 * Valid until the index changes. */
struct word_bucket word_index_find(const struct word_index *index, const char *const *words,
                                   size_t count);
