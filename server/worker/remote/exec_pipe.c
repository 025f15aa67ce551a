#include "server/worker/remote/exec_pipe.h"

#include <stdlib.h>
#include <unistd.h>

#include "proto/codec/unpacking.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/net/grpc/frame.h"

enum { READ_BUFFER_BYTES = 64 << 10 };

struct exec_pipe {
    uv_pipe_t pipe;
    struct exec_pipe_callbacks callbacks;
    struct frame_reader reader;
    uint32_t sent_count; /* Number of frames sent. */
    bool has_left;       /* The operator left deliberately. */
    bool is_closed;
    char read_buffer[READ_BUFFER_BYTES];
};

static void on_handle_closed(uv_handle_t *handle)
{
    struct exec_pipe *exec_pipe = handle->data;

    frame_reader_fini(&exec_pipe->reader);
    free(exec_pipe);
}

void exec_pipe_abort(struct exec_pipe *exec_pipe)
{
    if (exec_pipe->is_closed)
        return;
    exec_pipe->is_closed = true;
    uv_close((uv_handle_t *)&exec_pipe->pipe, on_handle_closed);
    exec_pipe->callbacks.on_closed(exec_pipe->callbacks.context);
}

bool exec_pipe_is_lost(const struct exec_pipe *exec_pipe)
{
    return !exec_pipe->has_left;
}

void exec_pipe_set_callbacks(struct exec_pipe *exec_pipe,
                             const struct exec_pipe_callbacks *callbacks)
{
    exec_pipe->callbacks = *callbacks;
}

/* ---- receiving */

static void handle_frame(struct exec_pipe *exec_pipe, const Ask__Frame *frame)
{
    if (frame->body_case == ASK__FRAME__BODY_END) {
        exec_pipe->has_left = true;
        exec_pipe_abort(exec_pipe);
    } else if (frame->body_case != ASK__FRAME__BODY_TAKEN) {
        exec_pipe->callbacks.on_frame(exec_pipe->callbacks.context, frame);
    } else if (frame->taken == exec_pipe->sent_count) {
        exec_pipe->callbacks.on_ready(exec_pipe->callbacks.context);
    }
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct exec_pipe *exec_pipe = stream->data;
    struct bytes message;

    if (n < 0)
        exec_pipe_abort(exec_pipe);
    if (n <= 0)
        return;
    frame_feed(&exec_pipe->reader, (struct bytes){buf->base, (size_t)n});
    while (!exec_pipe->is_closed && frame_next(&exec_pipe->reader, &message) == 0) {
        Ask__Frame *frame = ask__frame__unpack(&unpacking, message.len, message.base);

        if (!frame)
            continue;
        handle_frame(exec_pipe, frame);
        ask__frame__free_unpacked(frame, NULL);
    }
}

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *out)
{
    struct exec_pipe *exec_pipe = handle->data;

    (void)suggested;
    *out = uv_buf_init(exec_pipe->read_buffer, sizeof exec_pipe->read_buffer);
}

struct exec_pipe *exec_pipe_new(uv_loop_t *loop, int fd,
                                const struct exec_pipe_callbacks *callbacks)
{
    struct exec_pipe *exec_pipe = mem_new(struct exec_pipe);

    exec_pipe->callbacks = *callbacks;
    must_succeed(uv_pipe_init(loop, &exec_pipe->pipe, 0));
    exec_pipe->pipe.data = exec_pipe;
    if (uv_pipe_open(&exec_pipe->pipe, fd) < 0) {
        close(fd);
        uv_close((uv_handle_t *)&exec_pipe->pipe, on_handle_closed);
        return NULL;
    }
    must_succeed(uv_read_start((uv_stream_t *)&exec_pipe->pipe, on_alloc, on_read));
    return exec_pipe;
}

/* ---- sending */

struct write_request {
    uv_write_t write;
    struct buffer packed;
};

static void on_write_done(uv_write_t *write, int status)
{
    struct write_request *write_request = (struct write_request *)write;

    (void)status; /* If the write failed, reading fails too. */
    buffer_fini(&write_request->packed);
    free(write_request);
}

void exec_pipe_send(struct exec_pipe *exec_pipe, const Ask__Frame *frame)
{
    struct write_request *write_request = mem_new(struct write_request);
    uv_buf_t buf;

    ask__frame__pack(frame, frame_open(&write_request->packed, ask__frame__get_packed_size(frame)));
    buf = uv_buf_init((char *)write_request->packed.base, (unsigned)write_request->packed.len);
    exec_pipe->sent_count++;
    if (uv_write(&write_request->write, (uv_stream_t *)&exec_pipe->pipe, &buf, 1, on_write_done) <
        0)
        on_write_done(&write_request->write, 0);
}

void exec_pipe_send_end(struct exec_pipe *exec_pipe, const char *problem, int code)
{
    Ask__Frame frame = ASK__FRAME__INIT;
    Ask__End end = ASK__END__INIT;

    end.problem = (char *)(uintptr_t)problem;
    end.code = (uint32_t)code;
    frame.body_case = ASK__FRAME__BODY_END;
    frame.end = &end;
    exec_pipe_send(exec_pipe, &frame);
}
