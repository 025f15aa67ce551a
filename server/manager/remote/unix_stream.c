#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/manager/remote/byte_stream.h"

struct pipe {
    struct byte_stream byte_stream;
    uv_pipe_t handle;
    uv_write_t write;
    struct buffer sending;
    bool is_sending;
    bool is_over; /* The owner was notified of the end, or the stream is closed. */
    char read_buffer[ASK_PIECE_BYTES];
};

static void on_pipe_closed(uv_handle_t *handle)
{
    struct pipe *pipe = handle->data;

    buffer_fini(&pipe->sending);
    free(pipe);
}

static void pipe_ended(struct pipe *pipe)
{
    if (pipe->is_over)
        return;
    pipe->is_over = true;
    uv_read_stop((uv_stream_t *)&pipe->handle);
    pipe->byte_stream.owner.ended(pipe->byte_stream.owner.context);
}

static void pipe_sent(uv_write_t *write, int status)
{
    struct pipe *pipe = write->data;

    pipe->is_sending = false;
    if (status < 0)
        pipe_ended(pipe);
    else if (!pipe->is_over)
        pipe->byte_stream.owner.sent(pipe->byte_stream.owner.context);
}

static void pipe_send(struct byte_stream *byte_stream, struct bytes piece)
{
    struct pipe *pipe = (struct pipe *)byte_stream;
    uv_buf_t buf;

    must(!pipe->is_sending);
    buffer_clear(&pipe->sending);
    buffer_append(&pipe->sending, piece.base, piece.len);
    buf = uv_buf_init((char *)pipe->sending.base, (unsigned)pipe->sending.len);
    pipe->is_sending = true;
    must_succeed(uv_write(&pipe->write, (uv_stream_t *)&pipe->handle, &buf, 1, pipe_sent));
}

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *out)
{
    struct pipe *pipe = handle->data;

    (void)suggested;
    *out = uv_buf_init(pipe->read_buffer, sizeof pipe->read_buffer);
}

static void pipe_received(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct pipe *pipe = stream->data;
    struct byte_stream_owner *owner = &pipe->byte_stream.owner;

    if (n == 0)
        return;
    uv_read_stop(stream);
    if (n < 0)
        pipe_ended(pipe);
    else
        owner->received(owner->context, (struct bytes){buf->base, (size_t)n});
}

static void pipe_more(struct byte_stream *byte_stream)
{
    struct pipe *pipe = (struct pipe *)byte_stream;

    if (!pipe->is_over)
        must_succeed(uv_read_start((uv_stream_t *)&pipe->handle, on_alloc, pipe_received));
}

static void pipe_close(struct byte_stream *byte_stream)
{
    struct pipe *pipe = (struct pipe *)byte_stream;

    pipe->is_over = true;
    uv_close((uv_handle_t *)&pipe->handle, on_pipe_closed);
}

static const struct byte_stream_ops pipe_ops = {
    .send = pipe_send,
    .more = pipe_more,
    .close = pipe_close,
};

struct byte_stream *byte_stream_new_unix(uv_loop_t *loop, int fd)
{
    struct pipe *pipe = mem_new(struct pipe);

    pipe->byte_stream.ops = &pipe_ops;
    must_succeed(uv_pipe_init(loop, &pipe->handle, 0));
    pipe->handle.data = pipe;
    pipe->write.data = pipe;
    if (uv_pipe_open(&pipe->handle, fd) < 0) {
        close(fd);
        uv_close((uv_handle_t *)&pipe->handle, on_pipe_closed);
        return NULL;
    }
    return &pipe->byte_stream;
}
