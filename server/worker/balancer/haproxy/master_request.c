#include "server/worker/balancer/haproxy/master_request.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/net/local.h"

enum { TIMEOUT_MS = 5000 };

struct master_request {
    uv_pipe_t pipe;
    uv_timer_t timer;
    uv_write_t write_request;
    uv_shutdown_t shutdown_request;
    char *command;
    struct buffer response;
    char read_buffer[1 << 14];
    master_response_fn *done; /* NULL once called or cancelled. */
    void *context;
    int open_handles;
    int r; /* The result of connecting. */
};

static void on_closed(uv_handle_t *handle)
{
    struct master_request *request = handle->data;

    if (--request->open_handles > 0)
        return;
    buffer_fini(&request->response);
    free(request->command);
    free(request);
}

static void finish(struct master_request *request, int r)
{
    master_response_fn *done = steal(request->done);

    if (!uv_is_closing((uv_handle_t *)&request->timer)) {
        uv_close((uv_handle_t *)&request->pipe, on_closed);
        uv_close((uv_handle_t *)&request->timer, on_closed);
    }
    if (done)
        done(request->context, r, buffer_text(&request->response));
}

static void on_timeout(uv_timer_t *timer)
{
    struct master_request *request = timer->data;

    finish(request, request->r < 0 ? request->r : -ETIMEDOUT);
}

static void on_alloc(uv_handle_t *handle, size_t hint, uv_buf_t *out)
{
    struct master_request *request = handle->data;

    (void)hint;
    *out = uv_buf_init(request->read_buffer, sizeof request->read_buffer);
}

static void on_read(uv_stream_t *stream, ssize_t len, const uv_buf_t *bytes)
{
    struct master_request *request = stream->data;

    if (len > 0)
        buffer_append(&request->response, bytes->base, (size_t)len);
    else if (len < 0)
        finish(request, len == UV_EOF ? 0 : (int)len);
}

static void on_write_done(uv_write_t *write_request, int status)
{
    struct master_request *request = write_request->data;

    if (status < 0 && status != UV_ECANCELED)
        finish(request, status);
}

/* Shutting down the write side makes HAProxy close the connection after its response. */
static void send_command(struct master_request *request)
{
    uv_buf_t bytes = uv_buf_init(request->command, (unsigned)strlen(request->command));

    uv_write(&request->write_request, (uv_stream_t *)&request->pipe, &bytes, 1, on_write_done);
    uv_shutdown(&request->shutdown_request, (uv_stream_t *)&request->pipe, NULL);
    uv_read_start((uv_stream_t *)&request->pipe, on_alloc, on_read);
}

struct master_request *master_request_at(uv_loop_t *loop, const char *dir, const char *socket,
                                         const char *command, master_response_fn *done,
                                         void *context)
{
    struct master_request *request = mem_new(struct master_request);
    int fd;

    request->done = done;
    request->context = context;
    request->command = mem_format("%s\n", command);
    request->pipe.data = request->timer.data = request->write_request.data = request;
    request->open_handles = 2;
    must_succeed(uv_pipe_init(loop, &request->pipe, 0));
    must_succeed(uv_timer_init(loop, &request->timer));
    request->pipe.data = request->timer.data = request;
    request->r = local_dial(dir, socket, &fd);
    if (request->r == 0) {
        request->r = uv_pipe_open(&request->pipe, fd);
        if (request->r < 0)
            close(fd);
    }
    uv_timer_start(&request->timer, on_timeout, request->r < 0 ? 0 : TIMEOUT_MS, 0);
    if (request->r == 0)
        send_command(request);
    return request;
}

struct master_request *master_request(uv_loop_t *loop, const char *dir, const char *command,
                                      master_response_fn *done, void *context)
{
    return master_request_at(loop, dir, MASTER_SOCKET, command, done, context);
}

struct master_request *master_request_worker(uv_loop_t *loop, const char *dir, const char *commands,
                                             master_response_fn *done, void *context)
{
    return master_request_at(loop, dir, WORKER_SOCKET, commands, done, context);
}

void master_request_set_timeout(struct master_request *request, uint64_t timeout_ms)
{
    if (request->r == 0)
        uv_timer_start(&request->timer, on_timeout, timeout_ms, 0);
}

void master_request_cancel(struct master_request *request)
{
    request->done = NULL;
    finish(request, 0);
}
