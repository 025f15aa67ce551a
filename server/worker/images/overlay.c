#include "server/worker/images/overlay.h"

#include <errno.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/xattr.h>

#include "server/base/err.h"
#include "server/worker/users/user_namespace.h"

int overlay_mount(const char *target, unsigned long flags, struct buffer *options)
{
    if (!user_ns_is_initial())
        buffer_append_text(options, ",userxattr");
    return mount("overlay", target, "overlay", flags, buffer_text(options)) < 0 ? err_new(-errno)
                                                                                : 0;
}

static int mark(int fd, const char *trusted, const char *user_name, const char *value)
{
    const char *name = user_ns_is_initial() ? trusted : user_name;

    return fsetxattr(fd, name, value, strlen(value), 0) < 0 ? err_new(-errno) : 0;
}

int overlay_mark_opaque(int fd)
{
    return err_up(mark(fd, "trusted.overlay.opaque", "user.overlay.opaque", "y"));
}

int overlay_mark_copied(int fd)
{
    return err_up(mark(fd, "trusted.overlay.origin", "user.overlay.origin", ""));
}
