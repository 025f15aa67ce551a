/*
 * A queue of bytes to send, in chunks. Small writes are coalesced, large buffers are adopted
 * without a copy, and one writev() can send all chunks.
 */
#pragma once

#include <uv.h>

#include "server/base/bytes.h"

/* A zeroed struct is empty. */
struct chunks {
    struct buffer *all;
    size_t count;
    size_t cap;
    size_t bytes; /* Total over all chunks. */
};

void chunks_fini(struct chunks *chunks);
void chunks_clear(struct chunks *chunks); /* Keeps the array. */

/* Drop the first `count` chunks, which must exist. */
void chunks_drop(struct chunks *chunks, size_t count);

/* Append a copy of `bytes`. */
void chunks_append(struct chunks *chunks, struct bytes bytes);

/* Append the contents of `buffer`, taking ownership of them and leaving it empty. */
void chunks_take(struct chunks *chunks, struct buffer *buffer);

/* Return the `count` chunks as an array for uv_write(). The caller frees the array; the bytes are
 * borrowed. */
uv_buf_t *chunks_to_bufs(const struct chunks *chunks);
