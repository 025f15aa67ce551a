#include "server/worker/network/public/sysctl.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "server/worker/release.h"

static int open_setting(const char *group, const char *device, const char *name, int flags)
{
    scope(text_free) char *path = mem_format("/proc/sys/net/%s/%s/%s", group, device, name);

    return open(path, flags | O_CLOEXEC);
}

static bool read_setting(const char *group, const char *device, const char *name, long *out)
{
    scope(file_close) int fd = open_setting(group, device, name, O_RDONLY);
    char text[16] = {0};

    if (fd < 0 || read(fd, text, sizeof text - 1) <= 0)
        return false;
    *out = strtol(text, NULL, 10);
    return true;
}

bool sysctl_is(const char *group, const char *device, const char *name, int value)
{
    long now;

    return read_setting(group, device, name, &now) && now == value;
}

int sysctl_set(const char *group, const char *device, const char *name, int value)
{
    scope(file_close) int fd = -1;

    if (sysctl_is(group, device, name, value))
        return 0;
    fd = open_setting(group, device, name, O_WRONLY);
    if (fd < 0)
        return errno == ENOENT ? 0 : err_new(-errno);
    return dprintf(fd, "%d", value) < 0 ? err_new(-errno) : 0;
}

int sysctl_raise(const char *group, const char *device, const char *name, int least)
{
    long now;

    if (!read_setting(group, device, name, &now) || now >= least)
        return 0;
    return err_up(sysctl_set(group, device, name, least));
}
