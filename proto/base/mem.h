/*
 * Allocation that never fails: running out of memory stops the process. If applying a command
 * failed on one manager alone, its state would differ from the others'; after a restart it applies
 * the log again. In return, every size from outside is checked against a limit first
 * (proto/limits).
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdlib.h>

#include "proto/base/scope.h"

#define mem_new(type)          ((type *)mem_zeroed(1, sizeof(type)))
#define mem_new_array(type, n) ((type *)mem_zeroed((n), sizeof(type)))

/* Return zeroed memory, to free(). */
void *mem_zeroed(size_t count, size_t size) __attribute__((returns_nonnull));

/* Grow or shrink an array to count elements of size; new ones are not zeroed. Takes old; free()
 * the result. */
void *mem_resize(void *old, size_t count, size_t size) __attribute__((returns_nonnull));

/* Each returns a copy, to free(); NULL for NULL. */
void *mem_copy(const void *from, size_t len);
char *mem_string(const char *text);

/* Returns a new string, to free(). */
char *mem_format(const char *format, ...) __attribute__((format(printf, 1, 2)));

static inline void text_free(char *text)
{
    free(text);
}

SCOPED(char *, text_free);

/* Check the result of a library call that fails only when memory runs out: NULL stops the process
 * (decision 0001). */
void mem_must_have(const void *memory);

/* Whether this thread is aborting because memory ran out, for the handler of SIGABRT. False if it
 * asked for more than MEM_SANE at once: no message or table is that large, so this is a bug. */
#define MEM_SANE ((size_t)1 << 30)
bool mem_is_out(void);
