/*
 * Framing: messages on a byte stream, each prefixed with its length as four big-endian bytes.
 *
 * There is no I/O. Bytes go in as they arrive, split anywhere, and whole messages come out:
 *
 *     frame_feed(&reader, bytes);
 *     while ((r = frame_next(&reader, &message)) == 0)
 *         ...
 *     if (r < 0)
 *         close the connection
 */
#pragma once

#include <stddef.h>

#include "server/base/bytes.h"

enum { FRAME_HEAD = 4 };

enum frame_outcome {
    FRAME_PARTIAL = 1, /* No whole message yet: feed more. */
};

/* A zeroed reader is empty. */
struct frame_reader {
    struct buffer pending;
    size_t at; /* Offset of the next frame in pending. */
};

void frame_reader_fini(struct frame_reader *reader);

/* Add a copy of `bytes`. Before the next call, call frame_next() until it returns no more messages.
 * Then at most one frame and one read are in memory, whatever length the peer announces. */
void frame_feed(struct frame_reader *reader, struct bytes bytes);

/* Get the next message, borrowed until the next frame_feed(). Return FRAME_PARTIAL if none is
 * complete, or -EMSGSIZE if the peer announces more than LIMIT_FRAME_BYTES; the rest then cannot be
 * read. */
int frame_next(struct frame_reader *reader, struct bytes *out);

/* Append a copy of `message` as a frame. It must not exceed LIMIT_FRAME_BYTES. */
void frame_append(struct buffer *buffer, struct bytes message);

/* Append a frame whose message is packed in place. Return space for `len` bytes, valid until the
 * buffer changes. */
uint8_t *frame_open(struct buffer *buffer, size_t len);

static inline void frame_reader_fini_scoped(struct frame_reader *reader)
{
    frame_reader_fini(reader);
}
