#include "server/worker/balancer/haproxy/log_pipe.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"

enum {
    PIPE_BYTES = 1 << 20, /* Linux's default maximum for unprivileged users. */
    BUFFER_BYTES = 1 << 16,
    /* Pause after reading. HAProxy writes faster when its writes do not have to wake a reader. */
    PAUSE_MS = 10,
    PIPE_MODE = 0600,
};

struct log_pipe {
    int fd;
    uv_poll_t poll;
    uv_timer_t pause;
    int open_handles;
    log_pipe_lines *on_lines;
    void *context;
    size_t len; /* Length of the incomplete line at the start of `buffer`. */
    char buffer[BUFFER_BYTES];
};

int log_pipe_open_fd(const char *dir, int *out_fd)
{
    scope(text_free) char *path = mem_format("%s/requests.pipe", dir);
    int fd;

    if (mkfifo(path, PIPE_MODE) < 0 && errno != EEXIST)
        return err_new(-errno);
    fd = open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0)
        return err_new(-errno);
    (void)fcntl(fd, F_SETPIPE_SZ, PIPE_BYTES); /* A smaller pipe also works. */
    *out_fd = fd;
    return 0;
}

/* Return false if the pipe is empty. */
static bool read_some(struct log_pipe *pipe)
{
    ssize_t got = read(pipe->fd, pipe->buffer + pipe->len, sizeof pipe->buffer - pipe->len);
    const char *last;
    size_t whole;

    if (got <= 0)
        return false;
    pipe->len += (size_t)got;
    last = memrchr(pipe->buffer, '\n', pipe->len);
    whole = last ? (size_t)(last - pipe->buffer) + 1 : 0;
    if (whole > 0)
        pipe->on_lines(pipe->context, pipe->buffer, whole);
    else if (pipe->len == sizeof pipe->buffer)
        whole = pipe->len; /* Discard it: no HAProxy line is this long. */
    pipe->len -= whole;
    memmove(pipe->buffer, pipe->buffer + whole, pipe->len);
    return true;
}

static void resume_polling(uv_timer_t *timer);

/* Read at most one pipe's capacity, so that the agent gets to its other work however busy HAProxy
 * is. */
static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct log_pipe *pipe = poll->data;

    (void)status, (void)events;
    for (size_t i = 0; i < PIPE_BYTES / BUFFER_BYTES && read_some(pipe); i++)
        ;
    must_succeed(uv_poll_stop(poll));
    must_succeed(uv_timer_start(&pipe->pause, resume_polling, PAUSE_MS, 0));
}

static void resume_polling(uv_timer_t *timer)
{
    struct log_pipe *pipe = timer->data;

    must_succeed(uv_poll_start(&pipe->poll, UV_READABLE, on_readable));
}

int log_pipe_open(uv_loop_t *loop, const char *dir, log_pipe_lines *on_lines, void *context,
                  struct log_pipe **out)
{
    struct log_pipe *pipe;
    int fd = -1, r = log_pipe_open_fd(dir, &fd);

    if (r < 0)
        return err_up(r);
    pipe = mem_new(struct log_pipe);
    r = uv_poll_init(loop, &pipe->poll, fd); /* Fails if the path is a regular file. */
    if (r < 0) {
        close(fd);
        free(pipe);
        return err_new(r);
    }
    must_succeed(uv_timer_init(loop, &pipe->pause));
    pipe->fd = fd;
    pipe->on_lines = on_lines;
    pipe->context = context;
    pipe->poll.data = pipe->pause.data = pipe;
    pipe->open_handles = 2;
    resume_polling(&pipe->pause);
    *out = pipe;
    return 0;
}

static void on_closed(uv_handle_t *handle)
{
    struct log_pipe *pipe = handle->data;

    if (--pipe->open_handles > 0)
        return;
    close(pipe->fd);
    free(pipe);
}

void log_pipe_close(struct log_pipe *pipe)
{
    uv_close((uv_handle_t *)&pipe->poll, on_closed);
    uv_close((uv_handle_t *)&pipe->pause, on_closed);
}
