#include "server/worker/runtime/deleted_files.h"

#include <fcntl.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "server/base/mem.h"
#include "storage/files/directory.h"

enum { STAT_BLOCK_BYTES = 512 };

/* A network file system is not queried, because it may hang. */
static bool describe(int parent, const char *name, struct statx *out)
{
    return statx(parent, name, AT_NO_AUTOMOUNT | AT_STATX_DONT_SYNC,
                 STATX_TYPE | STATX_NLINK | STATX_INO | STATX_BLOCKS | STATX_CTIME, out) == 0;
}

static dev_t device_of(const struct statx *file)
{
    return makedev(file->stx_dev_major, file->stx_dev_minor);
}

struct file_id {
    uint64_t device, inode;
};

static int compare_ids(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct file_id));
}

/* Add a file to a tree of tsearch(), and return whether it is new. It may be open many times. */
static bool add_if_new(const struct statx *file, void **seen)
{
    const struct file_id id = {device_of(file), file->stx_ino};

    return !tfind(&id, seen, compare_ids) && tsearch(mem_copy(&id, sizeof id), seen, compare_ids);
}

static void add_process(pid_t pid, dev_t disk, void **seen, struct tree_size *size)
{
    scope(text_free) char *root_path = mem_format("/proc/%d/root", (int)pid);
    scope(text_free) char *path = mem_format("/proc/%d/fd", (int)pid);
    scope(directory_close) DIR *descriptors = opendir(path);
    struct statx root, file;

    if (!describe(AT_FDCWD, root_path, &root))
        return;
    for (const char *name; (name = directory_read(descriptors, NULL));) {
        if (!describe(dirfd(descriptors), name, &file) || !S_ISREG(file.stx_mode) ||
            file.stx_nlink > 0 ||
            (device_of(&file) != disk && device_of(&file) != device_of(&root)) ||
            !add_if_new(&file, seen))
            continue;
        size->files++;
        size->bytes += file.stx_blocks * STAT_BLOCK_BYTES;
        size->changed_s = MAX(size->changed_s, file.stx_ctime.tv_sec);
    }
}

void deleted_files_add_size(const struct process_table *processes, pid_t supervisor,
                            const char *dir, struct tree_size *size)
{
    struct statx disk;
    void *seen = NULL;

    if (!describe(AT_FDCWD, dir, &disk))
        return;
    for (size_t i = 0; i < processes->count; i++)
        if (process_table_is_descendant(processes, &processes->rows[i], supervisor))
            add_process(processes->rows[i].pid, device_of(&disk), &seen, size);
    tdestroy(seen, free);
}
