#include "server/worker/network/network_range.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <net/route.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum { METRIC = 9999 }; /* So that any other route to the subnet wins. */

static const char pin_prefix[] = "kept-for-";

static void set_address(struct sockaddr *out, uint32_t address)
{
    const struct sockaddr_in in = {.sin_family = AF_INET, .sin_addr = {htonl(address)}};

    memcpy(out, &in, sizeof in);
}

static int change_route(const struct worker_net *net, unsigned long how)
{
    scope(file_close) int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct rtentry route = {.rt_flags = RTF_UP | RTF_REJECT, .rt_metric = METRIC + 1};

    set_address(&route.rt_dst, net->subnet);
    set_address(&route.rt_genmask, ~0U << (32 - WORKER_NET_PREFIX));
    if (fd < 0 || ioctl(fd, how, &route) < 0)
        return -errno;
    return 0;
}

/* Open the file whose lock means that the worker is running. */
static int open_running_file(const struct worker_net *net, int flags)
{
    scope(text_free) char *path = mem_format("%s/running", net->path);

    return open(path, flags | O_RDWR | O_CLOEXEC, 0600);
}

int range_reject(const struct worker_net *net)
{
    int r = change_route(net, SIOCADDRT);

    return r < 0 && r != -EEXIST ? err_new(r) : 0;
}

int range_hold(const struct worker_net *net, int *out_fd)
{
    scope(file_close) int fd = open_running_file(net, O_CREAT);
    int r;

    if (fd < 0 || flock(fd, LOCK_EX | LOCK_NB) < 0)
        return err_new(-errno);
    r = range_reject(net);
    if (r < 0)
        return err_up(r);
    *out_fd = fd;
    fd = -1;
    return 0;
}

bool range_is_removed(int fd)
{
    struct stat st;

    return fstat(fd, &st) == 0 && st.st_nlink == 0;
}

/* A pin is a symlink to the user's path, and counts unless it dangles. */
int range_pin(const struct worker_net *net, const char *user, const char *path)
{
    scope(text_free) char *link = mem_format("%s/%s%s", net->path, pin_prefix, user);
    scope(text_free) char *target = mem_format("worker/%s", path);

    return symlink(target, link) < 0 && errno != EEXIST ? err_new(-errno) : 0;
}

bool range_unpin(const struct worker_net *net, const char *user)
{
    scope(text_free) char *link = mem_format("%s/%s%s", net->path, pin_prefix, user);

    return unlink(link) == 0;
}

void range_unpin_all(const struct worker_net *net)
{
    scope(directory_close) DIR *stream = opendir(net->path);

    for (const char *entry; (entry = directory_read(stream, NULL));)
        if (text_starts_with(entry, pin_prefix))
            unlinkat(dirfd(stream), entry, 0);
}

/* A range whose pins cannot be listed is kept. */
static bool is_pinned(const struct worker_net *net)
{
    scope(directory_close) DIR *stream = NULL;
    int r = directory_open(net->path, &stream);

    for (const char *entry; (entry = directory_read(stream, &r));)
        if (text_starts_with(entry, pin_prefix) && worker_net_has_mark(net, entry))
            return true;
    return r < 0;
}

bool range_is_held(const struct worker_net *net)
{
    scope(file_close) int fd = open_running_file(net, 0);

    return (fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) < 0) || is_pinned(net);
}

int range_release(const struct worker_net *net)
{
    int r = change_route(net, SIOCDELRT);

    return r < 0 && r != -ESRCH ? err_new(r) : 0;
}
