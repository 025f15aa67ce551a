/*
 * A fast printf for the most common formats. Every request builds ARNs, names and records from
 * strings and integers, and the C library takes ten times as long for that.
 */
#pragma once

#include <stdarg.h>
#include <stddef.h>

enum { FORMAT_SHORT_BYTES = 256 }; /* A buffer of this size holds most strings. */

/* Like vsnprintf(): write what fits into `size` bytes, with a NUL, and return the untruncated
 * length. size must be at least 1. args is not consumed, so the caller can use it again. */
size_t format_into(char *out, size_t size, const char *format, va_list args)
    __attribute__((format(printf, 3, 0)));
