/*
 * A byte stream between an operator and this manager, with one piece in flight in each direction.
 * So a slow end slows the other, and no buffer grows. It is one of:
 * - the operator's socket on this machine (unix_stream.c);
 * - a relay (relay.h), either from another manager's operator or to the leader.
 *
 * Two streams can be spliced, so that each sends what the other receives. Use them from one loop's
 * thread only.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "server/base/bytes.h"
#include "server/base/list.h"

enum { ASK_PIECE_BYTES = 64 << 10 }; /* Max bytes received at once. */

struct byte_stream;

struct byte_stream_ops {
    /* Send a piece. The next may follow once owner.sent has been called. Borrows `piece`. */
    void (*send)(struct byte_stream *stream, struct bytes piece);

    /* Acknowledge the last received piece, and receive the next. */
    void (*more)(struct byte_stream *stream);

    /* Close and free the stream. The owner gets no more calls. A piece that was not reported as
     * `sent` may be lost. */
    void (*close)(struct byte_stream *stream);
};

/* Called from the loop or from inside `more`, but never from inside `send`. */
struct byte_stream_owner {
    /* Borrows `piece`. The next comes after `more`. */
    void (*received)(void *context, struct bytes piece);
    void (*sent)(void *context);
    void (*ended)(void *context); /* The other end is gone, so close the stream. Called once. */
    void *context;
};

/* The first field of every implementation. Its holder sets the owner, and then calls `more`. */
struct byte_stream {
    const struct byte_stream_ops *ops;
    struct byte_stream_owner owner;
    bool is_lost; /* It ended because it broke, not because the other end closed it. */
};

/* Create a stream on a connected Unix socket, taking ownership of `fd`. Return NULL if libuv
 * rejects the socket. The caller closes the result. */
struct byte_stream *byte_stream_new_unix(uv_loop_t *loop, int fd);

/* Make each stream send what the other receives, until one of them ends. Takes ownership of both,
 * and keeps them on the list `joined` meanwhile. */
void byte_streams_splice(struct byte_stream *one, struct byte_stream *other, struct list *joined);

/* Close all streams on the list. */
void byte_streams_close_all(struct list *joined);
