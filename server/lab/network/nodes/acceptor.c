#include "server/lab/network/nodes/acceptor.h"

#include <errno.h>
#include <linux/filter.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/log.h"

enum {
    BACKLOG = 512,
    BACKOFF_MS = 100, /* How long to pause when no descriptor is free. */
};

struct acceptor {
    int fd;
    uv_poll_t poll;
    uv_timer_t backoff;
    unsigned handles;
    struct acceptor_options options;
};

static int listen_at(const struct sockaddr_in *at, int *out_fd)
{
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int on = 1;
    int r;

    if (fd < 0)
        return err_new(-errno);
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (bind(fd, (const struct sockaddr *)at, sizeof *at) < 0 || listen(fd, BACKLOG) < 0) {
        r = -errno;
        close(fd);
        return err_new(r);
    }
    *out_fd = fd;
    return 0;
}

static void readable(uv_poll_t *poll, int status, int events);

static void on_backoff_over(uv_timer_t *timer)
{
    struct acceptor *acceptor = timer->data;

    uv_poll_start(&acceptor->poll, UV_READABLE, readable);
}

static void readable(uv_poll_t *poll, int status, int events)
{
    struct acceptor *acceptor = poll->data;

    (void)status;
    (void)events;
    for (;;) {
        struct sockaddr_in from;
        socklen_t size = sizeof from;
        int fd =
            accept4(acceptor->fd, (struct sockaddr *)&from, &size, SOCK_NONBLOCK | SOCK_CLOEXEC);

        if (fd >= 0) {
            acceptor->options.accepted(acceptor->options.owner, fd, &from);
            continue;
        }
        if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
            log_warning("gate.full error=\"%s\"", strerror(errno));
            uv_poll_stop(&acceptor->poll);
            uv_timer_start(&acceptor->backoff, on_backoff_over, BACKOFF_MS, 0);
        }
        return;
    }
}

int acceptor_open(uv_loop_t *loop, const struct acceptor_options *options, struct acceptor **out)
{
    struct acceptor *acceptor;
    int fd;
    int r = listen_at(&options->at, &fd);

    if (r < 0)
        return err_up(r);
    acceptor = mem_new(struct acceptor);
    r = uv_poll_init_socket(loop, &acceptor->poll, fd);
    if (r < 0) {
        close(fd);
        free(acceptor);
        return err_new(r);
    }
    uv_timer_init(loop, &acceptor->backoff);
    acceptor->fd = fd;
    acceptor->options = *options;
    acceptor->handles = 2;
    acceptor->poll.data = acceptor;
    acceptor->backoff.data = acceptor;
    uv_poll_start(&acceptor->poll, UV_READABLE, readable);
    *out = acceptor;
    return 0;
}

int acceptor_socket(const struct acceptor *acceptor)
{
    return acceptor->fd;
}

int acceptor_set_filter(struct acceptor *acceptor, const struct sock_fprog *program)
{
    if (setsockopt(acceptor->fd, SOL_SOCKET, SO_ATTACH_FILTER, program, sizeof *program) < 0)
        return err_new(-errno);
    return 0;
}

static void closed(uv_handle_t *handle)
{
    struct acceptor *acceptor = handle->data;

    if (--acceptor->handles == 0)
        free(acceptor);
}

void acceptor_close(struct acceptor *acceptor)
{
    if (!acceptor)
        return;
    uv_close((uv_handle_t *)&acceptor->poll, closed);
    uv_close((uv_handle_t *)&acceptor->backoff, closed);
    close(acceptor->fd);
}

int acceptor_probe(const struct sockaddr_in *at)
{
    int fd;
    int r = listen_at(at, &fd);

    if (r < 0)
        return err_up(r);
    close(fd);
    return 0;
}

void acceptor_refuse(int fd)
{
    struct linger now = {.l_onoff = 1, .l_linger = 0};

    setsockopt(fd, SOL_SOCKET, SO_LINGER, &now, sizeof now);
    close(fd);
}
