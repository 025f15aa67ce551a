#include "server/worker/volumes/host_volumes.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "storage/files/file.h"

bool host_volumes_contain(const Supervise__Spec *spec, const char *name)
{
    for (size_t i = 0; i < spec->n_host_volumes; i++)
        if (strcmp(spec->host_volumes[i]->volume, name) == 0)
            return true;
    return false;
}

static int open_path(int top, const char *path, uint64_t resolve)
{
    struct open_how how = {.flags = O_PATH | O_CLOEXEC, .resolve = resolve};
    long fd;

    do /* EAGAIN: a mount or rename raced with "..". */
        fd = syscall(SYS_openat2, top, *path ? path : ".", &how, sizeof how);
    while (fd < 0 && errno == EAGAIN);
    return fd < 0 ? -errno : (int)fd;
}

/* Open a normalized path relative to `top`, creating missing directories first. */
static int open_or_create(int top, const char *path, uint64_t resolve)
{
    const char *slash = strrchr(path, '/');
    scope(text_free) char *parent_path = mem_format("%.*s", slash ? (int)(slash - path) : 0, path);
    scope(file_close) int parent = -1;
    int fd = open_path(top, path, resolve);

    if (fd != -ENOENT || !*path)
        return fd;
    parent = open_or_create(top, parent_path, resolve);
    if (parent < 0)
        return parent;
    if (mkdirat(parent, slash ? slash + 1 : path, 0755) < 0 && errno != EEXIST)
        return -errno;
    return open_path(top, path, resolve);
}

int host_volume_open(const Supervise__HostVolume *volume)
{
    scope(file_close) int root = open_path(AT_FDCWD, "/", 0);
    scope(file_close) int allowed = -1;
    int fd = root < 0 ? root : open_or_create(root, volume->allowed + 1, 0);

    if (fd < 0 || !*volume->below)
        return fd;
    allowed = fd;
    return open_or_create(allowed, volume->below, RESOLVE_BENEATH | RESOLVE_NO_MAGICLINKS);
}

/* The OCI runtime would make the top mount read-only, but not its submounts. */
int host_volume_mount(const Supervise__HostVolume *volume, const char *target)
{
    struct mount_attr read_only = {.attr_set = MOUNT_ATTR_RDONLY};
    scope(file_close) int source = host_volume_open(volume);
    scope(file_close) int tree = -1;
    struct stat st;

    if (source < 0)
        return source;
    tree =
        open_tree(source, "", OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_EMPTY_PATH | AT_RECURSIVE);
    if (tree < 0 || fstat(source, &st) < 0)
        return -errno;
    if (volume->read_only &&
        mount_setattr(tree, "", AT_EMPTY_PATH | AT_RECURSIVE, &read_only, sizeof read_only) < 0)
        return -errno;
    if ((S_ISDIR(st.st_mode) ? mkdir(target, 0700) : mknod(target, S_IFREG | 0600, 0)) < 0 &&
        errno != EEXIST)
        return -errno;
    return move_mount(tree, "", AT_FDCWD, target, MOVE_MOUNT_F_EMPTY_PATH) < 0 ? -errno : 0;
}

char *host_volumes_mount(const Supervise__Spec *spec, const char *dir)
{
    for (size_t i = 0; i < spec->n_host_volumes; i++) {
        const Supervise__HostVolume *volume = spec->host_volumes[i];
        scope(text_free) char *target = mem_format("%s/%s", dir, volume->volume);
        int r =
            mkdir(dir, 0700) < 0 && errno != EEXIST ? -errno : host_volume_mount(volume, target);

        if (r == -EXDEV)
            return mem_format("volume %s: a symbolic link is absolute or points outside %s (cais "
                              "worker --allow-host-paths)",
                              volume->volume, volume->allowed);
        if (r < 0)
            return mem_format("volume %s, in %s: %s", volume->volume, volume->allowed,
                              strerror(-r));
    }
    return NULL;
}
