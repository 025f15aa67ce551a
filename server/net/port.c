#include "server/net/port.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"

enum { BACKLOG = 512 };

struct port {
    uv_poll_t poll;
    int fd;
};

static socklen_t len_of(const struct sockaddr_storage *at)
{
    return at->ss_family == AF_INET6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);
}

static int listen_at(const struct sockaddr_storage *at, int *out)
{
    int fd = socket(at->ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int on = 1, r;

    if (fd < 0)
        return err_new(-errno);
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) < 0 ||
        bind(fd, (const struct sockaddr *)at, len_of(at)) < 0 || listen(fd, BACKLOG) < 0) {
        r = -errno;
        close(fd);
        return err_new(r);
    }
    *out = fd;
    return 0;
}

static void reject_connections(uv_poll_t *poll, int status, int events)
{
    const struct port *port = poll->data;
    int fd;

    (void)status, (void)events;
    while ((fd = accept4(port->fd, NULL, NULL, SOCK_CLOEXEC)) >= 0)
        close(fd);
}

int port_hold(uv_loop_t *loop, const struct sockaddr_storage *at, struct port **out)
{
    struct port *port = mem_new(struct port);
    int r = listen_at(at, &port->fd);

    if (r == 0) {
        r = uv_poll_init(loop, &port->poll, port->fd);
        if (r < 0) {
            close(port->fd);
            r = err_new(r);
        }
    }
    if (r < 0) {
        free(port);
        return err_up(r);
    }
    port->poll.data = port;
    must_succeed(uv_poll_start(&port->poll, UV_READABLE, reject_connections));
    *out = port;
    return 0;
}

static void poll_closed(uv_handle_t *handle)
{
    free(handle->data);
}

int port_take(struct port *port)
{
    int fd = port->fd;

    uv_close((uv_handle_t *)&port->poll, poll_closed); /* Stop polling the socket. */
    return fd;
}

void port_drop(struct port *port)
{
    if (port)
        close(port_take(port));
}
