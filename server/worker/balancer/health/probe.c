#include "server/worker/balancer/health/probe.h"
#include "server/worker/balancer/source.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/net/local.h"
#include "server/worker/balancer/haproxy/proxy_file.h"
#include "server/worker/balancer/health/probe_text.h"

enum {
    MAX_RESPONSE_BYTES = 1 << 16, /* Anything beyond this is read and discarded. */
    LINGER_MS = 1000, /* How long to wait for the end of the response once the result is known. */
};

struct probe {
    struct probe_config config;
    union {
        uv_handle_t handle;
        uv_stream_t stream;
        uv_tcp_t tcp;
        uv_pipe_t pipe;
    } connection;
    uv_timer_t timer;
    uv_connect_t connect_request;
    uv_write_t write_request;
    struct buffer request, response;
    char read_buffer[4096];
    int open_handles;
    bool is_done; /* The result has been reported, or the probe was cancelled. */
};

static void on_closed(uv_handle_t *handle)
{
    struct probe *probe = handle->data;

    if (--probe->open_handles > 0)
        return;
    buffer_fini(&probe->request);
    buffer_fini(&probe->response);
    free((char *)probe->config.address);
    free((char *)probe->config.path);
    free((char *)probe->config.matcher);
    free((char *)probe->config.dir);
    free(probe);
}

static void close_probe(struct probe *probe)
{
    if (uv_is_closing((uv_handle_t *)&probe->timer))
        return;
    uv_close(&probe->connection.handle, on_closed);
    uv_close((uv_handle_t *)&probe->timer, on_closed);
}

static void report_result(struct probe *probe, enum check_result result, const char *text)
{
    if (probe->is_done)
        return;
    probe->is_done = true;
    probe->config.done(probe->config.context, result, text);
}

static void fail(struct probe *probe, int r)
{
    scope(text_free) char *text = mem_format("Health checks failed: %s", strerror(-r));

    report_result(probe, CHECK_FAILED, text);
    close_probe(probe);
}

static void on_timeout(uv_timer_t *timer)
{
    struct probe *probe = timer->data;

    report_result(probe, CHECK_TIMEOUT, "Request timed out");
    close_probe(probe);
}

/* ---- the response */

static void on_alloc(uv_handle_t *handle, size_t hint, uv_buf_t *out)
{
    struct probe *probe = handle->data;

    (void)hint;
    *out = uv_buf_init(probe->read_buffer, sizeof probe->read_buffer);
}

static void evaluate(struct probe *probe, bool is_eof)
{
    enum check_result result;
    scope(text_free) char *text = NULL;

    if (probe->is_done || !probe_evaluate(&probe->config, &probe->response, is_eof, &result, &text))
        return;
    report_result(probe, result, text);
    uv_timer_start(&probe->timer, on_timeout, LINGER_MS, 0);
}

/* Read the response to its end, or the target would log an error. */
static void on_read(uv_stream_t *stream, ssize_t len, const uv_buf_t *bytes)
{
    struct probe *probe = stream->data;

    if (len > 0 && probe->response.len + (size_t)len < MAX_RESPONSE_BYTES)
        buffer_append(&probe->response, bytes->base, (size_t)len);
    if (len < 0 && probe->response.len == 0) {
        fail(probe, len == UV_EOF ? UV_ECONNRESET : (int)len);
        return;
    }
    if (len != 0)
        evaluate(probe, len < 0);
    if (len < 0)
        close_probe(probe);
}

/* ---- the request */

static void on_write_done(uv_write_t *write_request, int status)
{
    struct probe *probe = write_request->data;

    if (status < 0 && status != UV_ECANCELED)
        fail(probe, status);
    else if (!probe->config.path)
        close_probe(probe);
}

static void send_request(struct probe *probe)
{
    uv_buf_t bytes;

    probe_request(&probe->request, &probe->config);
    bytes = uv_buf_init((char *)probe->request.base, (unsigned)probe->request.len);
    probe->write_request.data = probe;
    uv_write(&probe->write_request, &probe->connection.stream, &bytes, 1, on_write_done);
    if (probe->config.path)
        uv_read_start(&probe->connection.stream, on_alloc, on_read);
}

static void on_connected(uv_connect_t *connect_request, int status)
{
    struct probe *probe = connect_request->data;

    if (status == UV_ECANCELED)
        return;
    if (status < 0) {
        fail(probe, status);
        return;
    }
    if (probe->config.connect_timeout_ms)
        uv_timer_start(&probe->timer, on_timeout, probe->config.timeout_ms, 0);
    if (!probe->config.path)
        report_result(probe, CHECK_GOOD, "");
    if (probe->config.path || probe->config.sends_proxy)
        send_request(probe);
    else
        close_probe(probe);
}

static int connect_directly(uv_loop_t *loop, struct probe *probe)
{
    struct sockaddr_in from, to;
    int r = uv_tcp_init(loop, &probe->connection.tcp);

    must_succeed(r);
    r = uv_ip4_addr(probe->config.address, (int)probe->config.port, &to);
    if (r == 0 && probe->config.source && source_reaches(probe->config.address) &&
        uv_ip4_addr(probe->config.source, 0, &from) == 0)
        r = uv_tcp_bind(&probe->connection.tcp, (const struct sockaddr *)&from, 0);
    return r < 0 ? r
                 : uv_tcp_connect(&probe->connect_request, &probe->connection.tcp,
                                  (const struct sockaddr *)&to, on_connected);
}

static int connect_via_proxy(uv_loop_t *loop, struct probe *probe)
{
    int fd, r = local_dial(probe->config.dir, PROBE_SOCKET, &fd);

    must_succeed(uv_pipe_init(loop, &probe->connection.pipe, 0));
    if (r < 0)
        return r;
    r = uv_pipe_open(&probe->connection.pipe, fd);
    if (r < 0)
        close(fd);
    return r;
}

/* ---- lifecycle */

/* Failures are reported asynchronously, never from within probe_start(). */
static void on_start_failed(uv_timer_t *timer)
{
    struct probe *probe = timer->data;

    report_result(probe, probe->config.backend ? CHECK_NOT_RUN : CHECK_FAILED,
                  "Health checks failed");
    close_probe(probe);
}

struct probe *probe_start(uv_loop_t *loop, const struct probe_config *config)
{
    struct probe *probe = mem_new(struct probe);
    int r;

    probe->config = *config;
    probe->config.address = mem_string(config->address);
    probe->config.path = mem_string(config->path);
    probe->config.matcher = mem_string(config->matcher);
    probe->config.dir = mem_string(config->dir);
    probe->connect_request.data = probe->timer.data = probe;
    must_succeed(uv_timer_init(loop, &probe->timer));
    r = config->backend ? connect_via_proxy(loop, probe) : connect_directly(loop, probe);
    probe->connection.handle.data = probe;
    probe->open_handles = 2;
    if (r < 0) {
        uv_timer_start(&probe->timer, on_start_failed, 0, 0);
        return probe;
    }
    uv_timer_start(&probe->timer, on_timeout,
                   config->connect_timeout_ms && !config->backend ? config->connect_timeout_ms
                                                                  : config->timeout_ms,
                   0);
    if (config->backend)
        send_request(probe);
    return probe;
}

void probe_cancel(struct probe *probe)
{
    probe->is_done = true;
    close_probe(probe);
}
