#include "server/net/tunnel.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"

enum { PIECE_BYTES = 32 << 10, HANDLES = 2 };

struct tunnel {
    union {
        uv_stream_t any;
        uv_tcp_t tcp;
        uv_pipe_t pipe;
    } local;
    struct stream *stream;
    uv_timer_t idle;
    uv_write_t write;
    struct buffer writing; /* Being written to the local side. */
    struct buffer waiting; /* To be written to the local side next. */
    bool is_writing;
    bool is_full;         /* The stream is paused. */
    bool local_ended;     /* The local side has closed; its last bytes may still be in flight. */
    bool is_stream_ended; /* The stream has ended; its last bytes may still be in flight. */
    bool is_ended;        /* ended() was called. */
    bool is_closing;
    void (*ended)(void *context);
    void *context;
    unsigned open; /* Handles and the stream that are not closed yet. */
    void (*closed)(void *context);
    void *closed_context;
};

/* ---- closing */

static void on_part_closed(void *context)
{
    struct tunnel *tunnel = context;
    void (*closed)(void *context) = tunnel->closed;
    void *closed_context = tunnel->closed_context;

    if (--tunnel->open > 0)
        return;
    buffer_fini(&tunnel->writing);
    buffer_fini(&tunnel->waiting);
    free(tunnel);
    if (closed)
        closed(closed_context);
}

static void on_handle_closed(uv_handle_t *handle)
{
    on_part_closed(handle->data);
}

/* Call this only from the loop. */
static void end(struct tunnel *tunnel)
{
    if (tunnel->is_ended || tunnel->is_closing)
        return;
    tunnel->is_ended = true;
    uv_read_stop(&tunnel->local.any);
    tunnel->ended(tunnel->context);
}

static void on_idle_timeout(uv_timer_t *timer)
{
    end(timer->data);
}

static void reset_idle_timer(struct tunnel *tunnel)
{
    uv_timer_again(&tunnel->idle);
}

/* ---- from the stream to the local side */

static void write_next(struct tunnel *tunnel);

static void on_written(uv_write_t *write, int status)
{
    struct tunnel *tunnel = write->data;

    tunnel->is_writing = false;
    if (tunnel->is_closing)
        return;
    reset_idle_timer(tunnel);
    if (status < 0)
        end(tunnel);
    else
        write_next(tunnel);
}

static void write_next(struct tunnel *tunnel)
{
    struct buffer sent = tunnel->writing;
    uv_buf_t piece;

    if (tunnel->waiting.len == 0) {
        if (tunnel->is_stream_ended)
            end(tunnel);
        return;
    }
    tunnel->writing = tunnel->waiting;
    tunnel->waiting = sent;
    buffer_clear(&tunnel->waiting);
    piece = uv_buf_init((char *)tunnel->writing.base, (unsigned)tunnel->writing.len);
    if (uv_write(&tunnel->write, &tunnel->local.any, &piece, 1, on_written) < 0) {
        end(tunnel);
        return;
    }
    tunnel->is_writing = true;
    if (tunnel->is_full)
        stream_resume(tunnel->stream);
    tunnel->is_full = false;
}

static void stream_received(void *context, struct bytes bytes)
{
    struct tunnel *tunnel = context;

    if (tunnel->is_ended)
        return;
    reset_idle_timer(tunnel);
    buffer_append(&tunnel->waiting, bytes.base, bytes.len);
    if (!tunnel->is_writing)
        write_next(tunnel);
    if (tunnel->waiting.len < TUNNEL_WAITING_BYTES || tunnel->is_full)
        return;
    tunnel->is_full = true;
    stream_pause(tunnel->stream);
}

static void stream_ended(void *context, int reason)
{
    struct tunnel *tunnel = context;

    (void)reason;
    tunnel->is_stream_ended = true;
    if (!tunnel->is_writing)
        end(tunnel);
}

/* ---- from the local side to the stream */

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *out)
{
    (void)handle, (void)suggested;
    *out = uv_buf_init(mem_resize(NULL, PIECE_BYTES, 1), PIECE_BYTES);
}

static void local_received(uv_stream_t *local, ssize_t n, const uv_buf_t *buf)
{
    struct tunnel *tunnel = local->data;

    if (n > 0) {
        reset_idle_timer(tunnel);
        must_succeed(stream_write(tunnel->stream, (struct bytes){buf->base, (size_t)n}));
    }
    free(buf->base);
    tunnel->local_ended |= n < 0;
    if (n < 0 || stream_queued(tunnel->stream) >= TUNNEL_WAITING_BYTES) {
        uv_read_stop(local);
        stream_request_writable(tunnel->stream);
    }
}

/* The stream has sent all that was queued. */
static void stream_writable(void *context)
{
    struct tunnel *tunnel = context;

    if (tunnel->is_ended)
        return;
    reset_idle_timer(tunnel);
    if (tunnel->local_ended)
        end(tunnel);
    else
        (void)uv_read_start(&tunnel->local.any, on_alloc, local_received);
}

/* ---- lifecycle */

static int open_local(uv_loop_t *loop, struct tunnel *tunnel, int fd)
{
    socklen_t len = sizeof(int);
    int domain = 0, r;

    if (getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &domain, &len) < 0)
        domain = AF_INET;
    if (domain == AF_UNIX) {
        must_succeed(uv_pipe_init(loop, &tunnel->local.pipe, 0));
        r = uv_pipe_open(&tunnel->local.pipe, fd);
    } else {
        must_succeed(uv_tcp_init(loop, &tunnel->local.tcp));
        r = uv_tcp_open(&tunnel->local.tcp, fd);
    }
    if (r < 0)
        close(fd);
    tunnel->local.any.data = tunnel;
    return r < 0 ? err_new(r) : 0;
}

int tunnel_open(uv_loop_t *loop, const struct tunnel_config *config, struct tunnel **out)
{
    struct tunnel *tunnel = mem_new(struct tunnel);
    const struct stream_owner owner = {.received = stream_received,
                                       .writable = stream_writable,
                                       .ended = stream_ended,
                                       .context = tunnel};
    int r = open_local(loop, tunnel, config->fd);

    must_succeed(uv_timer_init(loop, &tunnel->idle));
    tunnel->idle.data = tunnel->write.data = tunnel;
    tunnel->stream = config->stream;
    tunnel->ended = config->ended;
    tunnel->context = config->context;
    tunnel->open = HANDLES + 1;
    if (r == 0)
        r = uv_read_start(&tunnel->local.any, on_alloc, local_received);
    if (r < 0) {
        tunnel_close(tunnel, NULL, NULL);
        return err_new(r);
    }
    stream_set_owner(tunnel->stream, &owner);
    uv_timer_start(&tunnel->idle, on_idle_timeout, config->idle_ms, config->idle_ms);
    *out = tunnel;
    return 0;
}

void tunnel_close(struct tunnel *tunnel, void (*closed)(void *context), void *context)
{
    must(!tunnel->is_closing);
    tunnel->is_closing = true;
    tunnel->closed = closed;
    tunnel->closed_context = context;
    stream_close(tunnel->stream, on_part_closed, tunnel);
    uv_close((uv_handle_t *)&tunnel->local, on_handle_closed);
    uv_close((uv_handle_t *)&tunnel->idle, on_handle_closed);
}
