#include "server/worker/volumes/store/subvolume.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <linux/btrfs.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/worker/runtime/tree.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

/* Send `request` to the parent of `path`, with the last component as the name. */
static int call_parent(const char *path, unsigned long request, int origin, uint64_t flags)
{
    scope(text_free) char *parent_path = mem_string(path), *name = mem_string(path);
    scope(file_close) int parent = open(dirname(parent_path), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct btrfs_ioctl_vol_args_v2 args = {.fd = origin, .flags = flags};

    snprintf(args.name, sizeof args.name, "%s", basename(name));
    return parent < 0 || ioctl(parent, request, &args) < 0 ? -errno : 0;
}

int subvolume_create(const char *path)
{
    return err_new(call_parent(path, BTRFS_IOC_SUBVOL_CREATE_V2, 0, 0));
}

int subvolume_snapshot(const char *origin, const char *path, bool is_read_only)
{
    scope(file_close) int fd = open(origin, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0)
        return err_new(-errno);
    return err_new(
        call_parent(path, BTRFS_IOC_SNAP_CREATE_V2, fd, is_read_only ? BTRFS_SUBVOL_RDONLY : 0));
}

/* The ioctl refuses if a task has created subvolumes in it. rmdir() removes an empty one. */
int subvolume_delete(const char *path)
{
    int r = call_parent(path, BTRFS_IOC_SNAP_DESTROY_V2, 0, 0);

    return r == -ENOTEMPTY ? err_up(tree_remove(path)) : err_new(r);
}

void subvolume_delete_all(const char *path)
{
    scope(directory_close) DIR *entries = opendir(path);

    for (const char *entry; (entry = directory_read(entries, NULL));) {
        scope(text_free) char *inner = mem_format("%s/%s", path, entry);

        (void)subvolume_delete(inner);
    }
    (void)tree_remove(path);
}

int subvolume_commit(const char *path)
{
    scope(file_close) int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    uint64_t transaction = 0;

    if (fd < 0 || ioctl(fd, BTRFS_IOC_START_SYNC, &transaction) < 0 ||
        ioctl(fd, BTRFS_IOC_WAIT_SYNC, &transaction) < 0)
        return err_new(-errno);
    return 0;
}
