#include "server/lab/relay/sockets.h"

#include <errno.h>
#include <netinet/ip.h>
#include <poll.h>
#include <sys/pidfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "storage/files/file.h"

int socket_option(int fd, int level, int name)
{
    socklen_t size = sizeof(int);
    int value = 0;

    getsockopt(fd, level, name, &value, &size);
    return value;
}

void socket_set_option(int fd, int level, int name, int value)
{
    setsockopt(fd, level, name, &value, sizeof value);
}

void socket_pass_isolation(int fd)
{
    socket_set_option(fd, IPPROTO_IP, IP_TTL, MAXTTL);
    socket_set_option(fd, IPPROTO_IPV6, IPV6_UNICAST_HOPS, MAXTTL);
}

union endpoint socket_name(int fd)
{
    union endpoint name = {.v6 = {0}};
    socklen_t size = sizeof name;

    getsockname(fd, &name.any, &size);
    return endpoint_unmapped(name);
}

ino_t socket_inode(int fd)
{
    struct stat st;

    return fstat(fd, &st) == 0 && S_ISSOCK(st.st_mode) ? st.st_ino : 0;
}

int socket_dial(const union endpoint *from, const union endpoint *to)
{
    int fd = socket(to->any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int error;

    if (fd < 0)
        return -errno;
    socket_pass_isolation(fd);
    if (from && endpoint_port(from))
        socket_set_option(fd, SOL_SOCKET, SO_REUSEPORT, 1);
    else if (from)
        socket_set_option(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, 1);
    if ((!from || bind(fd, &from->any, endpoint_size(from)) == 0) &&
        (connect(fd, &to->any, endpoint_size(to)) == 0 || errno == EINPROGRESS))
        return fd;
    error = errno;
    close(fd);
    return -error;
}

bool socket_is_connecting(int fd)
{
    return poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, 0) <= 0;
}

int socket_copy(struct foreign_socket foreign)
{
    scope(file_close) int pidfd = pidfd_open(foreign.process, 0);
    int fd = pidfd < 0 ? -1 : pidfd_getfd(pidfd, foreign.number, 0);

    if (fd >= 0 && socket_inode(fd) == foreign.inode)
        return fd;
    file_close(fd);
    return -1;
}
