#include "server/lab/rehearsal/line_pipe.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdatomic.h>
#include <string.h>
#include <uv.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/system/clock.h"
#include "storage/files/file.h"

enum { PIPE_BYTES = 64 << 10, STOP_CHECK_MS = 100 };

/* The header of what one read() returned. */
struct arrival {
    uint64_t at_us;
    size_t len;
};

struct line_pipe {
    uv_thread_t thread;
    atomic_bool is_closing;
    struct buffer line; /* The line that is not complete yet. */

    uv_mutex_t mutex; /* Guards the fields below. Only the thread changes `fd`. */
    int fd;           /* -1 after the end or the limit. */
    struct buffer arrivals;
    size_t total_bytes;
};

static bool is_over_limit(const struct line_pipe *pipe)
{
    return pipe->total_bytes > (size_t)LINE_PIPE_MIB_MAX << 20;
}

/* Store what the pipe holds. Returns false if nothing more will be stored. The caller locks. */
static bool store_arrival(struct line_pipe *pipe)
{
    char text[PIPE_BYTES];
    ssize_t len = pipe->fd < 0 ? 0 : read(pipe->fd, text, sizeof text);

    if (len <= 0)
        return len < 0 && (errno == EAGAIN || errno == EINTR);
    buffer_append(&pipe->arrivals, &(struct arrival){clock_read_us(CLOCK_MONOTONIC), (size_t)len},
                  sizeof(struct arrival));
    buffer_append(&pipe->arrivals, text, (size_t)len);
    pipe->total_bytes += sizeof(struct arrival) + (size_t)len;
    return !is_over_limit(pipe);
}

static void read_pipe(void *context)
{
    struct line_pipe *pipe = context;

    while (pipe->fd >= 0 && !atomic_load(&pipe->is_closing)) {
        if (poll(&(struct pollfd){.fd = pipe->fd, .events = POLLIN}, 1, STOP_CHECK_MS) <= 0)
            continue;
        uv_mutex_lock(&pipe->mutex);
        if (!store_arrival(pipe)) {
            close(pipe->fd);
            pipe->fd = -1;
        }
        uv_mutex_unlock(&pipe->mutex);
    }
}

int line_pipe_open(struct line_pipe **out, int *out_fd)
{
    struct line_pipe *pipe;
    int ends[2];
    int r = uv_pipe(ends, UV_NONBLOCK_PIPE, 0);

    if (r < 0)
        return err_new(r);
    pipe = mem_new(struct line_pipe);
    pipe->fd = ends[0];
    must_succeed(uv_mutex_init(&pipe->mutex));
    must_succeed(uv_thread_create(&pipe->thread, read_pipe, pipe));
    *out = pipe;
    *out_fd = ends[1];
    return 0;
}

void line_pipe_close(struct line_pipe *pipe)
{
    atomic_store(&pipe->is_closing, true);
    must_succeed(uv_thread_join(&pipe->thread));
    uv_mutex_destroy(&pipe->mutex);
    file_close(pipe->fd);
    buffer_fini(&pipe->arrivals);
    buffer_fini(&pipe->line);
    free(pipe);
}

/* The caller frees the result. */
static struct buffer take_arrivals(struct line_pipe *pipe)
{
    struct buffer arrivals;

    uv_mutex_lock(&pipe->mutex);
    store_arrival(pipe);
    arrivals = pipe->arrivals;
    pipe->arrivals = (struct buffer){0};
    uv_mutex_unlock(&pipe->mutex);
    return arrivals;
}

void line_pipe_drain(struct line_pipe *pipe,
                     void (*each)(void *context, struct bytes line, uint64_t at_us), void *context)
{
    scope(buffer_fini) struct buffer arrivals = take_arrivals(pipe);
    struct arrival arrival;

    for (size_t offset = 0; offset < arrivals.len; offset += sizeof arrival + arrival.len) {
        const uint8_t *at = arrivals.base + offset + sizeof arrival, *end, *newline;

        memcpy(&arrival, arrivals.base + offset, sizeof arrival);
        end = at + arrival.len;
        for (; (newline = memchr(at, '\n', (size_t)(end - at))); at = newline + 1) {
            buffer_append(&pipe->line, at, (size_t)(newline - at));
            each(context, buffer_bytes(&pipe->line), arrival.at_us);
            buffer_clear(&pipe->line);
        }
        buffer_append(&pipe->line, at, (size_t)(end - at));
    }
}

struct bytes line_pipe_rest(const struct line_pipe *pipe)
{
    return buffer_bytes(&pipe->line);
}

bool line_pipe_is_full(struct line_pipe *pipe)
{
    bool is_full;

    uv_mutex_lock(&pipe->mutex);
    is_full = is_over_limit(pipe);
    uv_mutex_unlock(&pipe->mutex);
    return is_full;
}
