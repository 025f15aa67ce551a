/*
 * Splits log lines into words of letters, digits, underscores and non-ASCII bytes. Also provides a
 * small Bloom filter of a chunk's words and their trigrams, so that a search can skip chunks
 * without them.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/bytes.h"

/* Find the next word at or after *at, and move *at past it. Returns false if there are no more. */
bool word_next(struct bytes text, size_t *at, struct bytes *out);

/* Return the first occurrence of the non-empty `needle` in `text`, or NULL. Like memmem(), but
 * several times faster for short needles. */
const uint8_t *substring_find(struct bytes text, struct bytes needle);

/* Return the filter size for this much text and this many names. Zero a filter, then add texts and
 * whole names to it. */
size_t word_filter_len(size_t text_len, size_t name_count);
void word_filter_add(uint8_t *filter, size_t len, struct bytes text);
void word_filter_add_name(uint8_t *filter, size_t len, const char *name);

/* Return whether the word or name may have been added. An empty filter admits everything. */
bool word_filter_admits(struct bytes filter, struct bytes word);
bool word_filter_admits_name(struct bytes filter, const char *name);

/* Return whether a word that contains `part` may have been added. The filter must have trigrams
 * (chunk.h). */
bool word_filter_admits_part(struct bytes filter, struct bytes part);
