/*
 * Converts between bytes and lower-case hex digits.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Write 2 * len digits and a NUL to out. Returns out. */
char *hex_put(const uint8_t *bytes, size_t len, char *out);

/* Decode 2 * len lower-case hex digits; the string may continue after them. Returns false, with out
 * untouched, on any other character. */
bool hex_get(const char *text, size_t len, uint8_t *out);
