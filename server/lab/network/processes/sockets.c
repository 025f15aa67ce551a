#include "server/lab/network/processes/sockets.h"

#include <errno.h>
#include <linux/sock_diag.h>
#include <netinet/ip.h>
#include <poll.h>
#include <sys/pidfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/lab/proc.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

struct visitor {
    void (*each)(void *context, struct foreign_socket socket);
    void *context;
};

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

void socket_set_deaf(int fd, bool is_deaf)
{
    socket_set_option(fd, IPPROTO_IP, IP_MINTTL, is_deaf ? MAXTTL : 0);
    socket_set_option(fd, IPPROTO_IPV6, IPV6_MINHOPCOUNT, is_deaf ? MAXTTL : 0);
}

uint32_t socket_drops(int fd)
{
    uint32_t counters[SK_MEMINFO_VARS] = {0};

    getsockopt(fd, SOL_SOCKET, SO_MEMINFO, counters, &(socklen_t){sizeof counters});
    return counters[SK_MEMINFO_DROPS];
}

union endpoint socket_name(int fd)
{
    union endpoint name = {.v6 = {0}};
    socklen_t size = sizeof name;

    getsockname(fd, &name.any, &size);
    return endpoint_unmapped(name);
}

union endpoint socket_peer(int fd)
{
    union endpoint peer = {.v6 = {0}};

    getpeername(fd, &peer.any, &(socklen_t){sizeof peer});
    return endpoint_unmapped(peer);
}

uint64_t socket_netns(int fd)
{
    uint64_t cookie = 0;

    getsockopt(fd, SOL_SOCKET, SO_NETNS_COOKIE, &cookie, &(socklen_t){sizeof cookie});
    return cookie;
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

static void visit_process(void *context, pid_t pid)
{
    const struct visitor *visitor = context;
    scope(text_free) char *path = mem_format("/proc/%d/fd", (int)pid);
    scope(directory_close) DIR *fds = opendir(path);
    struct stat file;

    for (const char *fd; fds && (fd = directory_read(fds, NULL));)
        if (fstatat(dirfd(fds), fd, &file, 0) == 0 && S_ISSOCK(file.st_mode))
            visitor->each(visitor->context,
                          (struct foreign_socket){pid, (int)number_prefix(fd), file.st_ino});
}

void socket_each_in_tree(pid_t root, void (*each)(void *context, struct foreign_socket socket),
                         void *context)
{
    proc_each_in_tree(root, visit_process, &(struct visitor){each, context});
}
