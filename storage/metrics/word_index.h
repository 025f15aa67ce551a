/*
 * Finds keys by the words in them. A word is a text with its NUL, and a key is known by a number.
 *
 * Words are not kept: a key is listed in the bucket of each word's hash. So a bucket has all keys
 * with a word, and a few others.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "proto/base/bytes.h"

#define WORD_INDEX_GONE UINT32_MAX

struct word_bucket {
    uint32_t *numbers; /* In the order in which they were added. */
    uint32_t count, room;
};

/* All zeroes is an empty one. */
struct word_index {
    struct word_bucket *buckets;
};

void word_index_fini(struct word_index *index);

void word_index_add(struct word_index *index, struct bytes key, uint32_t number);
/* Change each number n to renumbered[n], or remove it if that is WORD_INDEX_GONE. */
void word_index_renumber(struct word_index *index, const uint32_t *renumbered);

/* The smallest bucket that has all keys with all of these words, of which there is at least one.
 * Borrowed until the index changes. */
struct word_bucket word_index_find(const struct word_index *index, const char *const *words,
                                   size_t count);
