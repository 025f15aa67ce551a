#include "server/lab/offline.h"

#include <errno.h>
#include <net/if.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "storage/files/file.h"

static int write_setting(const char *path, const char *text)
{
    return err_up(file_write(path, 0, 0, text_bytes(text)));
}

/* An ordinary user needs a user namespace, and keeps its own ids there. */
static int leave_network(void)
{
    scope(text_free) char *users = mem_format("%u %u 1", geteuid(), geteuid());
    scope(text_free) char *groups = mem_format("%u %u 1", getegid(), getegid());
    int r;

    if (unshare(CLONE_NEWNET) == 0)
        return 0;
    if (unshare(CLONE_NEWUSER | CLONE_NEWNET) < 0)
        return err_new(-errno);
    r = write_setting("/proc/self/uid_map", users);
    if (r == 0)
        r = write_setting("/proc/self/setgroups", "deny");
    return err_up(r < 0 ? r : write_setting("/proc/self/gid_map", groups));
}

static int enable_loopback(void)
{
    scope(file_close) int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct ifreq flags = {.ifr_name = "lo", .ifr_flags = IFF_UP};

    return fd < 0 || ioctl(fd, SIOCSIFFLAGS, &flags) < 0 ? err_new(-errno) : 0;
}

int offline_main(int argc, char **argv)
{
    int r = argc > 1 ? leave_network() : -EINVAL;

    if (r == 0)
        r = enable_loopback();
    if (r == 0 && execvp(argv[1], argv + 1) < 0)
        r = -errno;
    fprintf(stderr, "%s: cannot run a program in a network namespace: %s\n", argv[0], strerror(-r));
    return EXIT_FAILURE;
}
