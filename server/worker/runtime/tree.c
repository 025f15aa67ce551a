/*
 * Paths may be longer than PATH_MAX, and trees deeper than the open file limit. So directories
 * below DEPTH_MAX are moved to the top and removed from there.
 */
#include "server/worker/runtime/tree.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/err.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum { DEPTH_MAX = 50, MEASURED_DEPTH_MAX = 256, NAME_BYTES = 40, STAT_BLOCK_BYTES = 512 };

struct removal {
    int top;
    uint64_t moved; /* Number of directories moved to the top. */
};

static int remove_entry(struct removal *removal, int parent, const char *name, int depth);

static int move_up(struct removal *removal, int parent, const char *name)
{
    char new_name[NAME_BYTES];
    int r;

    do {
        snprintf(new_name, sizeof new_name, ".removed.%llu", (unsigned long long)removal->moved++);
        r = renameat2(parent, name, removal->top, new_name, RENAME_NOREPLACE) < 0 ? -errno : 0;
    } while (r == -EEXIST);
    return r;
}

/* The caller closes *out. */
static int open_dir(int parent, const char *name, DIR **out)
{
    struct statx st;
    scope(file_close) int fd = -1;

    if (statx(parent, name, AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT, STATX_TYPE, &st) < 0)
        return err_new(-errno);
    if (st.stx_attributes & STATX_ATTR_MOUNT_ROOT)
        return err_new(-EBUSY);
    fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    *out = fd < 0 ? NULL : fdopendir(fd);
    if (!*out)
        return err_new(-errno);
    fd = -1;
    return 0;
}

static int remove_entries(struct removal *removal, DIR *dir, int depth)
{
    int r = 0;

    for (const char *entry; r == 0 && (entry = directory_read(dir, &r));)
        r = remove_entry(removal, dirfd(dir), entry, depth);
    return r;
}

static int remove_dir(struct removal *removal, int parent, const char *name, int depth)
{
    scope(directory_close) DIR *dir = NULL;
    int r = open_dir(parent, name, &dir);

    if (r < 0)
        return r;
    if (depth == 0)
        removal->top = dirfd(dir);
    do { /* Repeat: readdir() may have missed directories that were moved up. */
        rewinddir(dir);
        r = remove_entries(removal, dir, depth + 1);
        if (r == 0 && unlinkat(parent, name, AT_REMOVEDIR) < 0)
            r = -errno;
    } while (r == -ENOTEMPTY);
    return r;
}

static int remove_entry(struct removal *removal, int parent, const char *name, int depth)
{
    int r = unlinkat(parent, name, 0) < 0 ? -errno : 0;

    if (r == -EISDIR)
        r = depth < DEPTH_MAX ? remove_dir(removal, parent, name, depth)
                              : move_up(removal, parent, name);
    return r == -ENOENT ? 0 : r;
}

int tree_remove(const char *path)
{
    struct removal removal = {.top = -1};

    return err_new(remove_entry(&removal, AT_FDCWD, path, 0));
}

/* ---- measuring */

/* A network file system is not queried, because it may hang. */
static void add_entry(int parent, const char *name, int depth, struct tree_size *size)
{
    scope(directory_close) DIR *dir = NULL;
    struct statx st;

    if (statx(parent, name, AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT | AT_STATX_DONT_SYNC,
              STATX_TYPE | STATX_NLINK | STATX_BLOCKS | STATX_CTIME, &st) < 0 ||
        st.stx_attributes & STATX_ATTR_MOUNT_ROOT)
        return;
    size->files++;
    size->changed_s = MAX(size->changed_s, st.stx_ctime.tv_sec);
    size->bytes += st.stx_blocks * STAT_BLOCK_BYTES /
                   (S_ISREG(st.stx_mode) && st.stx_nlink > 1 ? st.stx_nlink : 1);
    if (!S_ISDIR(st.stx_mode) || depth == MEASURED_DEPTH_MAX || open_dir(parent, name, &dir) < 0)
        return;
    for (const char *entry; (entry = directory_read(dir, NULL));)
        add_entry(dirfd(dir), entry, depth + 1, size);
}

void tree_add_size(const char *path, struct tree_size *size)
{
    add_entry(AT_FDCWD, path, 0, size);
}
