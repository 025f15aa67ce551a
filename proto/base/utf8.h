/*
 * Validates UTF-8 in strings that may hold any bytes.
 */
#pragma once

#include <stddef.h>

/* The length of the valid UTF-8 sequence that starts at `at`, 0 if there is none. Never reads
 * beyond a terminating NUL. */
size_t utf8_sequence(const unsigned char *at);

/* The length of the valid UTF-8 at the start of a text: up to its end, or to the first invalid
 * byte. */
size_t utf8_length(const char *text);

/* Where to cut a text that goes on behind these bytes: len, or up to 3 less if they end within a
 * character. */
size_t utf8_cut(const void *base, size_t len);
