#include "server/worker/balancer/health/probe.h"
#include "server/worker/balancer/source.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/bytes.h"
#include "proto/base/mem.h"
#include "proto/base/must.h"
#include "server/net/local.h"
#include "server/worker/balancer/haproxy/proxy_file.h"
#include "server/worker/balancer/health/probe_text.h"

enum {
    ANSWER_MOST = 1 << 16, /* More is read, and not kept. */
    LINGER_MS = 1000,      /* After the verdict, for the end of the answer. */
};

struct probe {
    struct probe_config config;
    union {
        uv_handle_t handle;
        uv_stream_t stream;
        uv_tcp_t tcp;
        uv_pipe_t pipe;
    } line;
    uv_timer_t timer;
    uv_connect_t connecting;
    uv_write_t writing;
    struct buffer request, answer;
    char space[4096];
    int open_handles;
    bool is_done; /* The owner knows, or does not want to. */
};

static void closed(uv_handle_t *handle)
{
    struct probe *probe = handle->data;

    if (--probe->open_handles > 0)
        return;
    buffer_fini(&probe->request);
    buffer_fini(&probe->answer);
    free((char *)probe->config.address);
    free((char *)probe->config.path);
    free((char *)probe->config.matcher);
    free((char *)probe->config.dir);
    free(probe);
}

static void hang_up(struct probe *probe)
{
    if (uv_is_closing((uv_handle_t *)&probe->timer))
        return;
    uv_close(&probe->line.handle, closed);
    uv_close((uv_handle_t *)&probe->timer, closed);
}

static void tell(struct probe *probe, enum check_result result, const char *text)
{
    if (probe->is_done)
        return;
    probe->is_done = true;
    probe->config.done(probe->config.context, result, text);
}

static void fail(struct probe *probe, int r)
{
    scope(text_free) char *text = mem_format("Health checks failed: %s", strerror(-r));

    tell(probe, CHECK_FAILED, text);
    hang_up(probe);
}

static void time_is_over(uv_timer_t *timer)
{
    struct probe *probe = timer->data;

    tell(probe, CHECK_TIMEOUT, "Request timed out");
    hang_up(probe);
}

/* ---- the answer */

static void make_room(uv_handle_t *handle, size_t hint, uv_buf_t *out)
{
    struct probe *probe = handle->data;

    (void)hint;
    *out = uv_buf_init(probe->space, sizeof probe->space);
}

static void judge(struct probe *probe, bool is_over)
{
    enum check_result result;
    scope(text_free) char *text = NULL;

    if (probe->is_done || !probe_judge(&probe->config, &probe->answer, is_over, &result, &text))
        return;
    tell(probe, result, text);
    uv_timer_start(&probe->timer, time_is_over, LINGER_MS, 0);
}

/* The answer is read to its end: a target would write an error to its log otherwise. */
static void read_some(uv_stream_t *stream, ssize_t len, const uv_buf_t *bytes)
{
    struct probe *probe = stream->data;

    if (len > 0 && probe->answer.len + (size_t)len < ANSWER_MOST)
        buffer_append(&probe->answer, bytes->base, (size_t)len);
    if (len < 0 && probe->answer.len == 0) {
        fail(probe, len == UV_EOF ? UV_ECONNRESET : (int)len);
        return;
    }
    if (len != 0)
        judge(probe, len < 0);
    if (len < 0)
        hang_up(probe);
}

/* ---- the request */

static void written(uv_write_t *writing, int status)
{
    struct probe *probe = writing->data;

    if (status < 0 && status != UV_ECANCELED)
        fail(probe, status);
    else if (!probe->config.path)
        hang_up(probe);
}

static void ask(struct probe *probe)
{
    uv_buf_t bytes;

    probe_request(&probe->request, &probe->config);
    bytes = uv_buf_init((char *)probe->request.base, (unsigned)probe->request.len);
    probe->writing.data = probe;
    uv_write(&probe->writing, &probe->line.stream, &bytes, 1, written);
    if (probe->config.path)
        uv_read_start(&probe->line.stream, make_room, read_some);
}

static void connected(uv_connect_t *connecting, int status)
{
    struct probe *probe = connecting->data;

    if (status == UV_ECANCELED)
        return;
    if (status < 0) {
        fail(probe, status);
        return;
    }
    if (!probe->config.path)
        tell(probe, CHECK_GOOD, "");
    if (probe->config.path || probe->config.sends_proxy)
        ask(probe);
    else
        hang_up(probe);
}

static int dial_directly(uv_loop_t *loop, struct probe *probe)
{
    struct sockaddr_in from, to;
    int r = uv_tcp_init(loop, &probe->line.tcp);

    must_succeed(r);
    r = uv_ip4_addr(probe->config.address, (int)probe->config.port, &to);
    if (r == 0 && probe->config.source && source_reaches(probe->config.address) &&
        uv_ip4_addr(probe->config.source, 0, &from) == 0)
        r = uv_tcp_bind(&probe->line.tcp, (const struct sockaddr *)&from, 0);
    return r < 0 ? r
                 : uv_tcp_connect(&probe->connecting, &probe->line.tcp,
                                  (const struct sockaddr *)&to, connected);
}

static int dial_door(uv_loop_t *loop, struct probe *probe)
{
    int fd, r = local_dial(probe->config.dir, PROBE_SOCKET, &fd);

    must_succeed(uv_pipe_init(loop, &probe->line.pipe, 0));
    if (r < 0)
        return r;
    r = uv_pipe_open(&probe->line.pipe, fd);
    if (r < 0)
        close(fd);
    return r;
}

/* ---- life */

/* A failure is told later, never from within probe_start(). */
static void failed_at_once(uv_timer_t *timer)
{
    struct probe *probe = timer->data;

    tell(probe, probe->config.way ? CHECK_NOT_MADE : CHECK_FAILED, "Health checks failed");
    hang_up(probe);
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
    probe->connecting.data = probe->timer.data = probe;
    must_succeed(uv_timer_init(loop, &probe->timer));
    r = config->way ? dial_door(loop, probe) : dial_directly(loop, probe);
    probe->line.handle.data = probe;
    probe->open_handles = 2;
    if (r < 0) {
        uv_timer_start(&probe->timer, failed_at_once, 0, 0);
        return probe;
    }
    uv_timer_start(&probe->timer, time_is_over, config->timeout_ms, 0);
    if (config->way)
        ask(probe);
    return probe;
}

void probe_cancel(struct probe *probe)
{
    probe->is_done = true;
    hang_up(probe);
}
