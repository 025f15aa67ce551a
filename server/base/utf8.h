/*
 * Validates UTF-8 in strings that may hold any bytes.
 */
#pragma once

#include <stddef.h>

/* Return the length of the valid UTF-8 sequence at `at`, or 0 if there is none. Never reads beyond
 * a terminating NUL. */
size_t utf8_sequence(const unsigned char *at);

/* Return the length of the longest prefix that is valid UTF-8. */
size_t utf8_length(const char *text);

/* Return where to split a string that continues after these bytes: len, or up to 3 less if they end
 * inside a character. */
size_t utf8_cut(const void *base, size_t len);
