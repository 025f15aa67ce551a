/*
 * Paths may be longer than PATH_MAX, and trees deeper than the open file limit. So directories
 * below DEPTH_MAX are moved to the top and removed from there. Measuring must change nothing, so
 * it closes them while it is further down, and returns through "..".
 */
#include "server/worker/runtime/tree.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum { DEPTH_MAX = 50, NAME_BYTES = 40, STAT_BLOCK_BYTES = 512 };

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

struct level {
    DIR *dir;      /* NULL while it is closed. */
    long position; /* Of a closed directory. */
    uint64_t inode;
};

/* The directories from the top down to the one that is being read. */
struct walk {
    struct level *levels;
    size_t depth, capacity;
    struct tree_size *size;
};

/* An entry that is removed or replaced meanwhile is no error. */
static void note_error(struct tree_size *size, int r)
{
    if (r < 0 && r != -ENOENT && r != -ENOTDIR && r != -ELOOP)
        size->error = r;
}

static void descend(struct walk *walk, DIR *dir, uint64_t inode)
{
    if (walk->depth > DEPTH_MAX) {
        struct level *parent = &walk->levels[walk->depth - 1];

        parent->position = telldir(parent->dir);
        closedir(steal(parent->dir));
    }
    mem_reserve(walk->levels, walk->depth, walk->capacity);
    walk->levels[walk->depth++] = (struct level){.dir = dir, .inode = inode};
}

/* Returns -ESTALE if `child` was moved out of the directory. */
static int reopen(struct level *level, DIR *child)
{
    scope(directory_close) DIR *dir = NULL;
    struct stat st;
    int r = open_dir(dirfd(child), "..", &dir);

    if (r < 0 && r != -ENOENT)
        return r;
    if (r < 0 || fstat(dirfd(dir), &st) < 0 || st.st_ino != level->inode)
        return -ESTALE;
    seekdir(dir, level->position);
    level->dir = steal(dir);
    return 0;
}

static void ascend(struct walk *walk)
{
    scope(directory_close) DIR *child = walk->levels[--walk->depth].dir;

    if (walk->depth > 0 && !walk->levels[walk->depth - 1].dir && child)
        note_error(walk->size, reopen(&walk->levels[walk->depth - 1], child));
}

/* A network file system is not queried, because it may hang. */
static int add_entry(struct walk *walk, int parent, const char *name)
{
    struct tree_size *size = walk->size;
    struct statx st;
    DIR *dir = NULL;
    int r;

    if (statx(parent, name, AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT | AT_STATX_DONT_SYNC,
              STATX_TYPE | STATX_NLINK | STATX_INO | STATX_BLOCKS | STATX_CTIME, &st) < 0)
        return -errno;
    if (st.stx_attributes & STATX_ATTR_MOUNT_ROOT)
        return 0;
    size->files++;
    size->changed_s = MAX(size->changed_s, st.stx_ctime.tv_sec);
    size->bytes += st.stx_blocks * STAT_BLOCK_BYTES /
                   (S_ISREG(st.stx_mode) && st.stx_nlink > 1 ? st.stx_nlink : 1);
    if (!S_ISDIR(st.stx_mode))
        return 0;
    r = open_dir(parent, name, &dir);
    if (r == 0)
        descend(walk, dir, st.stx_ino);
    return r;
}

void tree_add_size(const char *path, struct tree_size *size)
{
    struct walk walk = {.size = size};

    note_error(size, add_entry(&walk, AT_FDCWD, path));
    while (walk.depth > 0) {
        DIR *dir = walk.levels[walk.depth - 1].dir;
        int r = 0;
        const char *name = directory_read(dir, &r);

        if (name)
            r = add_entry(&walk, dirfd(dir), name);
        else
            ascend(&walk);
        note_error(size, r);
    }
    free(walk.levels);
}
