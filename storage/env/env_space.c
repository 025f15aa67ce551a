/*
 * Free disk space, and the headroom and reserve for when the disk is full.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "server/base/err.h"
#include "storage/env/env_internal.h"

static const char name[] = "reserve";

int env_space(const struct env *env, uint64_t *out)
{
    struct statvfs space;

    if (fstatvfs(env->dir_fd, &space) < 0)
        return err_new(-errno);
    *out = (uint64_t)space.f_bavail * space.f_frsize;
    return 0;
}

static int allocate_reserve(const struct env *env, uint64_t size)
{
    int fd = openat(env->dir_fd, name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    int r;

    if (fd < 0)
        return err_new(-errno);
    do
        r = -posix_fallocate(fd, 0, (off_t)size);
    while (r == -EINTR);
    close(fd);
    if (r < 0)
        unlinkat(env->dir_fd, name, 0);
    return err_new(r);
}

int env_reserve(struct env *env, uint64_t size)
{
    struct stat stat;

    if (fstatat(env->dir_fd, name, &stat, 0) == 0 && (uint64_t)stat.st_size >= size &&
        (uint64_t)stat.st_blocks * 512 >= size)
        return 0;
    return err_up(allocate_reserve(env, size));
}

bool env_release_reserve(struct env *env)
{
    return unlinkat(env->dir_fd, name, 0) == 0;
}

/* Holes in the file make the result too small, which is safe. */
static uint64_t headroom_of(const struct stat *data)
{
    return (uint64_t)MAX(data->st_blocks * 512 - data->st_size, 0);
}

uint64_t env_keep_headroom(struct env *env, uint64_t size)
{
    struct statvfs disk;
    struct stat data;
    int fd;

    if (fstatat(env->dir_fd, "data.mdb", &data, 0) < 0 || fstatvfs(env->dir_fd, &disk) < 0)
        return 0;
    size = MIN(size, disk.f_blocks * disk.f_frsize / 16);
    if (headroom_of(&data) >= size - size / 4 || disk.f_bavail * disk.f_frsize < 2 * size)
        return headroom_of(&data);
    fd = openat(env->dir_fd, "data.mdb", O_WRONLY | O_CLOEXEC);
    if (fd < 0)
        return headroom_of(&data);
    if (fallocate(fd, FALLOC_FL_KEEP_SIZE, data.st_size, (off_t)size) == 0)
        (void)fstat(fd, &data);
    close(fd);
    return headroom_of(&data);
}

static int write_zeros(int fd, off_t from, off_t to)
{
    static const uint8_t zeros[1 << 16];

    while (from < to) {
        size_t len = to - from < (off_t)sizeof zeros ? (size_t)(to - from) : sizeof zeros;
        ssize_t n = pwrite(fd, zeros, len, from);

        if (n < 0 && errno != EINTR)
            return -errno;
        if (n > 0)
            from += n;
    }
    return 0;
}

/* Writes zeroes instead of using fallocate(): the first write to an allocated block costs one more
 * sync. */
int env_allocate(struct env *env, uint64_t size)
{
    int fd = openat(env->dir_fd, "data.mdb", O_WRONLY | O_CLOEXEC);
    struct stat stat;
    int r;

    if (fd < 0)
        return err_new(-errno);
    r = fstat(fd, &stat) < 0 ? -errno : write_zeros(fd, stat.st_size, (off_t)size);
    if (r < 0 && ftruncate(fd, stat.st_size) < 0)
        r = -errno;
    close(fd);
    return r < 0 ? err_new(r) : 0;
}
