#include "server/net/local.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "server/base/err.h"

/* Build the address. *out_dir is a descriptor that must stay open while the address is used, or -1
 * if the path is short enough. */
static int build_address(const char *dir, const char *name, struct sockaddr_un *out, int *out_dir)
{
    size_t path_size = sizeof out->sun_path;
    int fd = -1;

    *out = (struct sockaddr_un){.sun_family = AF_UNIX};
    if ((size_t)snprintf(out->sun_path, path_size, "%s/%s", dir, name) >= path_size) {
        fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
        if (fd < 0)
            return err_new(-errno);
        if ((size_t)snprintf(out->sun_path, path_size, "/proc/self/fd/%d/%s", fd, name) >=
            path_size) {
            close(fd);
            return err_new(-ENAMETOOLONG);
        }
    }
    *out_dir = fd;
    return 0;
}

static int new_socket(void)
{
    return socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
}

static int bind_and_listen(int fd, const struct sockaddr_un *address, int backlog)
{
    unlink(address->sun_path);
    /* The file gets the socket's mode, so that it is never accessible to others. */
    if (fchmod(fd, 0600) < 0 || bind(fd, (const struct sockaddr *)address, sizeof *address) < 0 ||
        listen(fd, backlog) < 0)
        return err_new(-errno);
    return 0;
}

static int dial(int fd, const struct sockaddr_un *address, int backlog)
{
    (void)backlog;
    if (connect(fd, (const struct sockaddr *)address, sizeof *address) < 0)
        return err_new(-errno);
    return 0;
}

/* Open a socket and call `attach` with its address. */
static int open_socket(const char *dir, const char *name,
                       int (*attach)(int fd, const struct sockaddr_un *address, int backlog),
                       int backlog, int *out)
{
    struct sockaddr_un address;
    int dir_fd = -1, fd;
    int r = build_address(dir, name, &address, &dir_fd);

    if (r < 0)
        return err_up(r);
    fd = new_socket();
    r = fd < 0 ? err_new(-errno) : attach(fd, &address, backlog);
    if (dir_fd >= 0)
        close(dir_fd);
    if (r < 0 && fd >= 0)
        close(fd);
    if (r == 0)
        *out = fd;
    return err_up(r);
}

int local_listen(const char *dir, const char *name, int backlog, int *out)
{
    return err_up(open_socket(dir, name, bind_and_listen, backlog, out));
}

int local_dial(const char *dir, const char *name, int *out)
{
    return err_up(open_socket(dir, name, dial, 0, out));
}

void local_remove(const char *dir, const char *name)
{
    struct sockaddr_un address;
    int dir_fd = -1;

    if (build_address(dir, name, &address, &dir_fd) < 0)
        return;
    unlink(address.sun_path);
    if (dir_fd >= 0)
        close(dir_fd);
}

/* ---- passing descriptors */

union files_message {
    struct cmsghdr header;
    char space[CMSG_SPACE(LOCAL_FILES_MAX * sizeof(int))];
};

int local_send_files(int socket, struct bytes message, const int *files, size_t count)
{
    union files_message control = {.space = {0}};
    struct iovec payload = {(void *)(uintptr_t)message.base, message.len};
    const struct msghdr whole = {.msg_iov = &payload,
                                 .msg_iovlen = 1,
                                 .msg_control = &control,
                                 .msg_controllen = CMSG_SPACE(count * sizeof *files)};

    control.header = (struct cmsghdr){.cmsg_len = CMSG_LEN(count * sizeof *files),
                                      .cmsg_level = SOL_SOCKET,
                                      .cmsg_type = SCM_RIGHTS};
    memcpy(CMSG_DATA(&control.header), files, count * sizeof *files);
    return sendmsg(socket, &whole, MSG_NOSIGNAL) < 0 ? err_new(-errno) : 0;
}

ssize_t local_receive_files(int socket, void *message, size_t size, int out_files[LOCAL_FILES_MAX])
{
    union files_message control;
    struct iovec payload = {message, size};
    struct msghdr whole = {.msg_iov = &payload,
                           .msg_iovlen = 1,
                           .msg_control = &control,
                           .msg_controllen = sizeof control};
    const ssize_t len = recvmsg(socket, &whole, MSG_CMSG_CLOEXEC);
    const struct cmsghdr *header = len < 0 ? NULL : CMSG_FIRSTHDR(&whole);

    for (size_t i = 0; i < LOCAL_FILES_MAX; i++)
        out_files[i] = -1;
    if (header && header->cmsg_type == SCM_RIGHTS)
        memcpy(out_files, CMSG_DATA(header), header->cmsg_len - CMSG_LEN(0));
    return len < 0 ? -errno : len;
}
