/*
 * A borrowed byte slice, and a growable buffer.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/scope.h"

/* Bytes owned by someone else; the function that returns them says how long they live. */
struct bytes {
    const void *base;
    size_t len;
};

/* A growable buffer; all zeroes is an empty one. */
struct buffer {
    uint8_t *base;
    size_t len;
    size_t cap;
};

void buffer_fini(struct buffer *buffer);
void buffer_clear(struct buffer *buffer); /* Empties it, but keeps the memory. */

/* Add len bytes at the end, not initialised, and return their address, valid until the next
 * change. */
uint8_t *buffer_extend(struct buffer *buffer, size_t len);

/* Append a copy of the data. */
void buffer_append(struct buffer *buffer, const void *base, size_t len);
void buffer_append_text(struct buffer *buffer, const char *text);
void buffer_append_format(struct buffer *buffer, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Remove the first len bytes; len may not exceed buffer->len. */
void buffer_consume(struct buffer *buffer, size_t len);

/* Return the contents as a NUL-terminated string, valid until the next change. */
const char *buffer_text(struct buffer *buffer);

bool buffer_equals(const struct buffer *a, const struct buffer *b);

/* Borrow the contents, until the buffer changes. */
static inline struct bytes buffer_bytes(const struct buffer *buffer)
{
    return (struct bytes){buffer->base, buffer->len};
}

static inline void buffer_fini_scoped(struct buffer *buffer)
{
    buffer_fini(buffer);
}
