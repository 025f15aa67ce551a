/*
 * Parses unsigned decimal numbers. A number is one or more digits, without a sign or spaces. One
 * that is out of range is refused, however long it is. On failure *out is untouched.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* Parse the number at the start of `text`. Returns what follows it, or NULL on failure. */
const char *number_scan(const char *text, uint64_t min, uint64_t max, uint64_t *out);

/* Parse a string that contains only a number. */
bool number_parse(const char *text, uint64_t min, uint64_t max, uint64_t *out);
bool number_parse_u32(const char *text, uint32_t min, uint32_t max, uint32_t *out);

/* Parse without checks, like strtoull(): return the number after any spaces, or 0 if there is none.
 * For strings that the kernel or Cais wrote, or that are already validated. */
uint64_t number_prefix(const char *text);
