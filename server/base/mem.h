/*
 * Allocation that never fails: running out of memory aborts the process. If applying a command
 * failed on only one manager, its state would diverge from the others'; after a restart it applies
 * the log again. Every size from outside must therefore be checked against a limit first
 * (proto/limits).
 */
#pragma once

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdlib.h>

#include "server/base/scope.h"

#define mem_new(type)          ((type *)mem_zeroed(1, sizeof(type)))
#define mem_new_array(type, n) ((type *)mem_zeroed((n), sizeof(type)))

/* Return zeroed memory. The caller frees it. */
void *mem_zeroed(size_t count, size_t size) __attribute__((returns_nonnull));

/* Grow or shrink an array to count elements; new elements are not zeroed. Takes ownership of `old`.
 * The caller frees the result. */
void *mem_resize(void *old, size_t count, size_t size) __attribute__((returns_nonnull));

/* Make space for one more element in an array of `count` elements that only this function has
 * grown: its capacity is the next power of two. Takes ownership of `items` and returns the new
 * array. */
void *mem_grow(void *items, size_t count, size_t size);

/* Make space for items[count] in an array that records its capacity, so that it keeps its memory
 * when it is emptied and filled again. Evaluates its arguments more than once. */
#define mem_reserve(items, count, capacity)                                                        \
    do {                                                                                           \
        if ((count) >= (capacity)) {                                                               \
            (capacity) = (count) > 0 ? 2 * (count) : 4;                                            \
            (items) = mem_resize(items, capacity, sizeof(__typeof__(*(items))));                   \
        }                                                                                          \
    } while (0)

/* Return a copy that the caller frees, or NULL for NULL. */
void *mem_copy(const void *from, size_t len);
char *mem_string(const char *text);

/* Return a formatted string. The caller frees it. */
char *mem_format(const char *format, ...) __attribute__((format(printf, 1, 2)));
char *mem_vformat(const char *format, va_list args) __attribute__((format(printf, 1, 0)));

static inline void text_free(char *text)
{
    free(text);
}

SCOPED(char *, text_free);

/* Check the result of a library call that fails only when memory runs out: NULL aborts the process
 * (decision 0001). */
void mem_must_have(const void *memory);

/* mem_is_out() tells the SIGABRT handler whether this thread is aborting because memory ran out. It
 * returns false if the request was for more than MEM_SANE: no message or table is that large, so
 * that is a bug. */
#define MEM_SANE ((size_t)1 << 30)
bool mem_is_out(void);
