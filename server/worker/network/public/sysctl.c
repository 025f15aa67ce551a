#include "server/worker/network/public/sysctl.h"

#include <errno.h>
#include <stdlib.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "storage/files/file.h"

static char *path_of(const char *group, const char *device, const char *name)
{
    return mem_format("/proc/sys/net/%s/%s/%s", group, device, name);
}

static bool read_setting(const char *group, const char *device, const char *name, long *out)
{
    scope(text_free) char *path = path_of(group, device, name);
    char text[16];

    if (file_read_text(path, text, sizeof text) <= 0)
        return false;
    *out = strtol(text, NULL, 10);
    return true;
}

bool sysctl_is(const char *group, const char *device, const char *name, int value)
{
    long current;

    return read_setting(group, device, name, &current) && current == value;
}

int sysctl_set(const char *group, const char *device, const char *name, int value)
{
    scope(text_free) char *path = path_of(group, device, name);
    scope(text_free) char *text = mem_format("%d", value);
    int r = sysctl_is(group, device, name, value) ? 0 : file_write_setting(path, text);

    return r == -ENOENT ? 0 : err_up(r);
}

int sysctl_raise(const char *group, const char *device, const char *name, int minimum)
{
    long current;

    if (!read_setting(group, device, name, &current) || current >= minimum)
        return 0;
    return err_up(sysctl_set(group, device, name, minimum));
}
