#include "server/base/mem.h"

#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/format.h"
#include "server/base/must.h"

/* Set before abort(), because the signal handler has no other way to know. */
static _Thread_local bool is_out_of_memory;

bool mem_is_out(void)
{
    return is_out_of_memory;
}

/* Abort if `memory` is NULL. Uses fputs(), which allocates nothing here. */
static void abort_if_null(const void *memory, size_t size)
{
    if (memory)
        return;
    is_out_of_memory = size <= MEM_SANE;
    fputs("out of memory\n", stderr);
    abort();
}

void mem_must_have(const void *memory)
{
    abort_if_null(memory, 0);
}

void *mem_zeroed(size_t count, size_t size)
{
    void *memory = calloc(count > 0 ? count : 1, size);

    abort_if_null(memory, size == 0 || count <= MEM_SANE / size ? 0 : SIZE_MAX);
    return memory;
}

void *mem_resize(void *old, size_t count, size_t size)
{
    size_t bytes;
    void *memory;

    must(size > 0);
    must(count <= SIZE_MAX / size);
    bytes = count > 0 ? count * size : 1;               /* Ensures a non-NULL result for count 0. */
    memory = old ? realloc(old, bytes) : malloc(bytes); /* Faster than realloc(NULL). */
    abort_if_null(memory, count * size);
    return memory;
}

void *mem_grow(void *items, size_t count, size_t size)
{
    return (count & (count - 1)) == 0 ? mem_resize(items, count > 0 ? 2 * count : 1, size) : items;
}

void *mem_copy(const void *from, size_t len)
{
    void *memory;

    if (!from)
        return NULL;
    memory = mem_resize(NULL, len, 1);
    memcpy(memory, from, len);
    return memory;
}

char *mem_string(const char *text)
{
    return text ? mem_copy(text, strlen(text) + 1) : NULL;
}

char *mem_vformat(const char *format, va_list args)
{
    char start[FORMAT_SHORT_BYTES], *text;
    size_t len = format_into(start, sizeof start, format, args);

    text = mem_resize(NULL, len + 1, 1);
    if (len < sizeof start)
        memcpy(text, start, len + 1);
    else
        format_into(text, len + 1, format, args);
    return text;
}

char *mem_format(const char *format, ...)
{
    va_list args;
    char *text;

    va_start(args, format);
    text = mem_vformat(format, args);
    va_end(args);
    return text;
}
