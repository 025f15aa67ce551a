#include "server/worker/balancer/bind_trial.h"

#include <errno.h>
#include <stdbool.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

#include "server/base/err.h"
#include "server/base/mem.h"

static int try_to_bind(const char *address, uint32_t port, int type, bool shared)
{
    struct sockaddr_storage at;
    int yes = 1, r = 0, fd;

    if (uv_ip4_addr(address, (int)port, (struct sockaddr_in *)&at) != 0 &&
        uv_ip6_addr(address, (int)port, (struct sockaddr_in6 *)&at) != 0)
        return err_new(-EINVAL);
    fd = socket(at.ss_family, type | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return err_new(-errno);
    if (type == SOCK_STREAM)
        setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    if (shared) {
        setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &yes, sizeof yes);
        setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &yes, sizeof yes);
    }
    if (bind(fd, (const struct sockaddr *)&at, sizeof at) < 0)
        r = -errno;
    close(fd);
    return r;
}

/* HAProxy sets both SO_REUSEADDR and SO_REUSEPORT, so binding without the latter also detects other
 * HAProxy processes. */
int bind_trial(const char *address, uint32_t port)
{
    return try_to_bind(address, port, SOCK_STREAM, false);
}

int bind_shared_trial(const char *address, uint32_t port)
{
    return try_to_bind(address, port, SOCK_STREAM, true);
}

int bind_udp_trial(const char *address, uint32_t port, bool is_shared)
{
    return try_to_bind(address, port, SOCK_DGRAM, is_shared);
}

char *bind_text(const char *address, uint32_t port)
{
    return mem_format(strchr(address, ':') ? "[%s]:%u" : "%s:%u", address, port);
}

char *bind_problem(const char *address, uint32_t port, int r)
{
    scope(text_free) char *where = bind_text(address, port);

    switch (r) {
    case -EADDRINUSE:
        return mem_format(
            "another program is listening at %s: stop it, or give the listener another port",
            where);
    case -EBUSY:
        return mem_format("%s is reserved for a manager: give the listener another port", where);
    case -EACCES:
        return mem_format("port %u requires root: run the worker as root, or set sysctl "
                          "net.ipv4.ip_unprivileged_port_start=%u",
                          port, port);
    case -EADDRNOTAVAIL:
        return mem_format(
            "%s is not an address of this machine: correct the worker's --balancer%s, "
            "or give the machine the address",
            address, strchr(address, ':') ? "-ipv6" : "");
    default:
        return mem_format("%s cannot be opened: %s", where, strerror(-r));
    }
}
