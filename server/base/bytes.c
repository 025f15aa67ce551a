#include "server/base/bytes.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/format.h"
#include "server/base/mem.h"
#include "server/base/must.h"

enum { BUFFER_INITIAL_BYTES = 256 };

static void reserve(struct buffer *buffer, size_t more)
{
    size_t cap = buffer->cap ? buffer->cap : BUFFER_INITIAL_BYTES;

    must(more <= SIZE_MAX / 4);
    while (cap < buffer->len + more)
        cap *= 2;
    if (cap == buffer->cap)
        return;
    buffer->base = mem_resize(buffer->base, cap, 1);
    buffer->cap = cap;
}

void buffer_fini(struct buffer *buffer)
{
    free(buffer->base);
    *buffer = (struct buffer){0};
}

void buffer_clear(struct buffer *buffer)
{
    buffer->len = 0;
}

uint8_t *buffer_extend(struct buffer *buffer, size_t len)
{
    uint8_t *at;

    if (len >= buffer->cap - buffer->len) /* Most appends fit without growing. */
        reserve(buffer, len);
    at = buffer->base + buffer->len;
    buffer->len += len;
    return at;
}

void buffer_append(struct buffer *buffer, const void *base, size_t len)
{
    if (len > 0)
        memcpy(buffer_extend(buffer, len), base, len);
}

void buffer_append_text(struct buffer *buffer, const char *text)
{
    buffer_append(buffer, text, strlen(text));
}

/* An argument may point into the buffer, so format into temporary memory first. */
void buffer_append_format(struct buffer *buffer, const char *format, ...)
{
    char start[FORMAT_SHORT_BYTES];
    scope(text_free) char *whole = NULL;
    va_list args;
    size_t len;

    va_start(args, format);
    len = format_into(start, sizeof start, format, args);
    if (len >= sizeof start) {
        whole = mem_resize(NULL, len + 1, 1);
        format_into(whole, len + 1, format, args);
    }
    va_end(args);
    buffer_append(buffer, whole ? whole : start, len);
}

void buffer_consume(struct buffer *buffer, size_t len)
{
    must(len <= buffer->len);
    buffer->len -= len;
    if (buffer->len > 0)
        memmove(buffer->base, buffer->base + len, buffer->len);
}

const char *buffer_text(struct buffer *buffer)
{
    reserve(buffer, 1);
    buffer->base[buffer->len] = '\0';
    return (const char *)buffer->base;
}

bool buffer_equals(const struct buffer *a, const struct buffer *b)
{
    return a->len == b->len && (a->len == 0 || memcmp(a->base, b->base, a->len) == 0);
}
