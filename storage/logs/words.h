/*
 * Words of log lines: letters, digits, underscores, and all that is not ASCII. And a small filter
 * that says which words a chunk of lines does not have (a Bloom filter), so that a search passes it
 * over.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/bytes.h"

/* The next word at or behind *at, which is moved behind it. False: there are no more. */
bool word_next(struct bytes text, size_t *at, struct bytes *out);

/* Where the text first has `piece`, which is not empty; NULL: nowhere. As memmem(), but several
 * times as fast for short pieces. */
const uint8_t *piece_find(struct bytes text, struct bytes piece);

/* A filter for so much text and so many names: zeroes, to which texts and whole names are added. */
size_t word_filter_len(size_t text_len, size_t name_count);
void word_filter_add(uint8_t *filter, size_t len, struct bytes text);
void word_filter_add_name(uint8_t *filter, size_t len, const char *name);

/* May be in a text or among names, as the filter has it. An empty filter admits all. */
bool word_filter_admits(struct bytes filter, struct bytes word);
bool word_filter_admits_name(struct bytes filter, const char *name);
