#include "server/net/tcp.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>

#include "server/base/err.h"

enum { PROBES = 3 };

static int set_option(int fd, int level, int name, int value)
{
    return setsockopt(fd, level, name, &value, sizeof value) < 0 ? err_new(-errno) : 0;
}

int tcp_set_options(uv_tcp_t *tcp, int dead_ms)
{
    uv_os_fd_t fd;
    int r = uv_fileno((uv_handle_t *)tcp, &fd);

    if (r < 0)
        return err_new(r);
    r = set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    if (r == 0)
        r = set_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
    if (r == 0)
        r = set_option(fd, IPPROTO_TCP, TCP_KEEPIDLE, dead_ms / 1000 / 2);
    if (r == 0)
        r = set_option(fd, IPPROTO_TCP, TCP_KEEPINTVL, dead_ms / 1000 / 2 / PROBES);
    if (r == 0)
        r = set_option(fd, IPPROTO_TCP, TCP_KEEPCNT, PROBES);
    if (r == 0)
        r = set_option(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, dead_ms);
    return err_up(r);
}

int tcp_bind_source(uv_tcp_t *tcp, const struct sockaddr_storage *source)
{
    uv_os_fd_t fd;
    int r = uv_fileno((uv_handle_t *)tcp, &fd);

    if (r == 0)
        r = set_option(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, 1);
    if (r == 0)
        r = uv_tcp_bind(tcp, (const struct sockaddr *)source, 0);
    return r < 0 ? err_new(r) : 0;
}

unsigned tcp_accept_queue_length(const uv_tcp_t *listening)
{
    struct tcp_info info = {0};
    socklen_t len = sizeof info;
    uv_os_fd_t fd;

    if (uv_fileno((const uv_handle_t *)listening, &fd) == 0)
        (void)getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len);
    return info.tcpi_unacked; /* Linux uses this field for it. */
}

void tcp_set_keepalive(int fd, int dead_s)
{
    const int each_s = dead_s / (PROBES + 1);

    (void)set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    (void)set_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
    (void)set_option(fd, IPPROTO_TCP, TCP_KEEPIDLE, each_s);
    (void)set_option(fd, IPPROTO_TCP, TCP_KEEPINTVL, each_s);
    (void)set_option(fd, IPPROTO_TCP, TCP_KEEPCNT, PROBES);
}
