#include "server/lab/disks_clocks/preload/disk.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "server/base/scope.h"
#include "server/lab/disks_clocks/preload/preload.h"

enum { BLOCK_BYTES = 4096, STEP_MS = 10 };

/* On a full disk a process can reuse the space that it has freed itself, like a reserve. */
static _Atomic int64_t reserve_bytes;
/* The value of defect_row.full for which reserve_bytes is valid. */
static _Atomic uint32_t reserve_generation;

static void errno_restore(int before)
{
    errno = before;
}
SCOPED(int, errno_restore);

#define KEEP_ERRNO scope(errno_restore) __attribute__((unused)) int errno_before = errno

static int refuse(int error)
{
    preload_count(error == EIO ? DEFECT_HIT_DEAD : DEFECT_HIT_FULL);
    return error;
}

/* ---- which files */

static bool is_on_disk(int fd, struct stat *out)
{
    struct statfs system;

    if (syscall(SYS_fstat, fd, out) != 0 || !(S_ISREG(out->st_mode) || S_ISDIR(out->st_mode)))
        return false;
    if (out->st_dev == preload.device)
        return true;
    if (fstatfs(fd, &system) != 0)
        return false;
    switch (system.f_type) {
    case TMPFS_MAGIC:
    case PROC_SUPER_MAGIC:
    case SYSFS_MAGIC:
    case CGROUP_SUPER_MAGIC:
    case CGROUP2_SUPER_MAGIC:
        return false;
    default:
        return system.f_blocks > 0;
    }
}

/* A node's log is exempt, so that it can report what happens to the node. */
static bool file_is_on_disk(int fd, struct stat *out)
{
    return (*preload.task || fd > STDERR_FILENO) && is_on_disk(fd, out);
}

enum place { PLACE_MISSING, PLACE_ELSEWHERE, PLACE_DISK };

static enum place place_of(int dir, const char *path, int flags, struct stat *out)
{
    int fd = (int)syscall(SYS_openat, dir, path, O_PATH | O_CLOEXEC | flags);
    bool is;

    if (fd < 0)
        return errno == ENOENT ? PLACE_MISSING : PLACE_ELSEWHERE;
    is = is_on_disk(fd, out);
    syscall(SYS_close, fd);
    return is ? PLACE_DISK : PLACE_ELSEWHERE;
}

static bool parent_is_on_disk(int dir, const char *path)
{
    char parent[PATH_MAX];
    size_t len = strlen(path);
    struct stat file;

    if (len >= sizeof parent)
        return false;
    while (len > 0 && path[len - 1] == '/')
        len--;
    while (len > 0 && path[len - 1] != '/')
        len--;
    memcpy(parent, path, len);
    parent[len] = '\0';
    return place_of(dir, len ? parent : ".", 0, &file) == PLACE_DISK;
}

/* ---- space */

static int64_t in_blocks(int64_t bytes)
{
    return (bytes + BLOCK_BYTES - 1) / BLOCK_BYTES * BLOCK_BYTES;
}

static int64_t reserve(const struct symptoms *now)
{
    if (atomic_exchange(&reserve_generation, now->full) != now->full)
        reserve_bytes = 0;
    return reserve_bytes;
}

static int consume_reserve(const struct symptoms *now, int64_t bytes)
{
    if (!now->full || bytes <= 0)
        return 0;
    if (reserve(now) < bytes)
        return refuse(ENOSPC);
    reserve_bytes -= bytes;
    return 0;
}

static void add_to_reserve(const struct symptoms *now, int64_t bytes)
{
    if (now->full && bytes > 0 && reserve(now) < INT64_MAX - bytes)
        reserve_bytes += bytes;
}

static int64_t used_by(const struct stat *file)
{
    return file->st_blocks * S_BLKSIZE;
}

bool disk_is_full(int dir, const char *path, size_t *out_free_bytes)
{
    KEEP_ERRNO;
    const struct symptoms now = preload_symptoms();
    struct stat file;

    if (!now.full ||
        !(*path ? place_of(dir, path, 0, &file) == PLACE_DISK : is_on_disk(dir, &file)))
        return false;
    *out_free_bytes = reserve(&now) > 0 ? (size_t)reserve(&now) : 0;
    return true;
}

/* ---- open files */

/* Sleep in steps, so that the wait ends when the disk is healed. */
static void wait_for_sync(void)
{
    preload_count(DEFECT_HIT_SLOW);
    for (uint32_t waited_ms = 0, all_ms; waited_ms < (all_ms = preload_symptoms().sync_ms);
         waited_ms += STEP_MS) {
        long step_ms = all_ms - waited_ms < STEP_MS ? all_ms - waited_ms : STEP_MS;
        struct timespec rest = {.tv_nsec = step_ms * 1000000};

        while (syscall(SYS_nanosleep, &rest, &rest) != 0 && errno == EINTR)
            continue;
    }
}

int disk_write(int fd, off_t offset, size_t len)
{
    KEEP_ERRNO;
    const struct symptoms now = preload_symptoms();
    struct stat file;
    int flags;

    if (!(now.is_dead || now.full || now.sync_ms) || len == 0 || !file_is_on_disk(fd, &file))
        return 0;
    if (now.is_dead)
        return refuse(EIO);
    flags = fcntl(fd, F_GETFL);
    if (flags & O_DSYNC)
        wait_for_sync();
    if (flags & O_APPEND)
        offset = file.st_size;
    else if (offset == DISK_AT_POSITION)
        offset = lseek(fd, 0, SEEK_CUR);
    if (len > INT_MAX) /* Programs that copy a file request an arbitrarily large amount. */
        len = INT_MAX;
    return consume_reserve(&now, in_blocks(offset + (off_t)len) - in_blocks(file.st_size));
}

int disk_allocate(int fd, off_t offset, off_t len)
{
    KEEP_ERRNO;
    const struct symptoms now = preload_symptoms();
    struct stat file;

    if (!(now.is_dead || now.full) || !file_is_on_disk(fd, &file))
        return 0;
    return now.is_dead ? refuse(EIO)
                       : consume_reserve(&now, in_blocks(offset + len) - used_by(&file));
}

int disk_truncate(int fd, off_t size)
{
    KEEP_ERRNO;
    const struct symptoms now = preload_symptoms();
    struct stat file;

    if (!(now.is_dead || now.full) || !file_is_on_disk(fd, &file))
        return 0;
    if (now.is_dead)
        return refuse(EIO);
    add_to_reserve(&now, used_by(&file) - in_blocks(size));
    return 0;
}

int disk_sync(int fd)
{
    KEEP_ERRNO;
    const struct symptoms now = preload_symptoms();
    struct stat file;

    if (!(now.is_dead || now.sync_ms) || !file_is_on_disk(fd, &file))
        return 0;
    if (now.is_dead) {
        if (S_ISREG(file.st_mode))
            preload_report_failed_sync(defect_file_key(file.st_dev, file.st_ino));
        return refuse(EIO);
    }
    wait_for_sync();
    return 0;
}

/* ---- paths */

/* stdio's writes bypass this library. So a full disk also refuses to open files that are likely to
 * be written that way: any stream, and a task's new or truncated files, such as a shell's. */
static int open_to_write(int dir, const char *path, int flags, bool is_stream)
{
    KEEP_ERRNO;
    const struct symptoms now = preload_symptoms();
    struct stat file;
    enum place place;
    bool is_new;

    if (!(now.is_dead || now.full))
        return 0;
    place = place_of(dir, path, 0, &file);
    is_new = place == PLACE_MISSING && flags & O_CREAT && parent_is_on_disk(dir, path);
    if (!is_new && (place != PLACE_DISK || flags & O_EXCL))
        return 0;
    if (now.is_dead)
        return refuse(EIO);
    if (!is_new && flags & O_TRUNC)
        add_to_reserve(&now, used_by(&file));
    return (is_stream || (*preload.task && (is_new || flags & O_TRUNC))) && reserve(&now) <= 0
               ? refuse(ENOSPC)
               : 0;
}

int disk_open(int dir, const char *path, int flags)
{
    bool writes = (flags & O_ACCMODE) != O_RDONLY || flags & O_CREAT;

    return writes ? open_to_write(dir, path, flags, false) : 0;
}

int disk_open_stream(const char *path, const char *mode)
{
    if (*mode != 'w' && *mode != 'a')
        return 0;
    return open_to_write(AT_FDCWD, path, *mode == 'w' ? O_CREAT | O_TRUNC : O_CREAT, true);
}

int disk_make_directory(int dir, const char *path)
{
    KEEP_ERRNO;
    const struct symptoms now = preload_symptoms();
    struct stat file;

    if (!(now.is_dead || now.full) || place_of(dir, path, O_NOFOLLOW, &file) != PLACE_MISSING ||
        !parent_is_on_disk(dir, path))
        return 0;
    return now.is_dead ? refuse(EIO) : consume_reserve(&now, BLOCK_BYTES);
}

int disk_remove(int dir, const char *path, bool frees)
{
    KEEP_ERRNO;
    const struct symptoms now = preload_symptoms();
    struct stat file;

    if (!(now.is_dead || now.full) || place_of(dir, path, O_NOFOLLOW, &file) != PLACE_DISK)
        return 0;
    if (now.is_dead)
        return refuse(EIO);
    if (frees && S_ISREG(file.st_mode) && file.st_nlink == 1)
        add_to_reserve(&now, used_by(&file));
    return 0;
}
