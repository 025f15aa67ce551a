/*
 * A task's search starts at a hash of its path, so that its range is found again without being
 * stored. All changes are made under a lock on the directory.
 */
#include "server/worker/users/id_range.h"

#include <errno.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/crc32c.h"
#include "server/base/err.h"
#include "server/worker/network/network_subnet.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum { NAME_BYTES = 16 };

static const char run_dir[] = "/run/cais";
static const char ranges_dir[] = "/run/cais/users";

/* Retries, because the process that frees the last range removes the directories. */
static int lock(int *out_fd)
{
    int r;

    do {
        if ((mkdir(run_dir, 0700) < 0 && errno != EEXIST) ||
            (mkdir(ranges_dir, 0700) < 0 && errno != EEXIST && errno != ENOENT))
            return err_new(-errno);
        r = network_lock_directory(ranges_dir, out_fd);
    } while (r == -ENOENT);
    return err_new(r);
}

static unsigned nth_choice(const char *task_path, unsigned i)
{
    return (crc32c(0, task_path, strlen(task_path)) + i) % ID_RANGE_COUNT;
}

/* Returns false if another task has the range. */
static bool claim_range(int dir_fd, const char *name, const char *task_path)
{
    if (symlinkat(task_path, dir_fd, name) == 0)
        return true;
    if (faccessat(dir_fd, name, F_OK, 0) == 0 || errno != ENOENT)
        return false;
    unlinkat(dir_fd, name, 0); /* That task no longer exists. */
    return symlinkat(task_path, dir_fd, name) == 0;
}

int id_range_acquire(const char *task_path, uint32_t *out_first)
{
    scope(file_close) int dir_fd = -1;
    int r = lock(&dir_fd);

    if (r < 0)
        return err_up(r);
    for (unsigned i = 0; i < ID_RANGE_COUNT; i++) {
        unsigned number = nth_choice(task_path, i);
        char name[NAME_BYTES];

        snprintf(name, sizeof name, "%u", number);
        if (claim_range(dir_fd, name, task_path)) {
            *out_first = ID_RANGE_FIRST + number * ID_RANGE_SIZE;
            return 0;
        }
    }
    return ID_RANGE_NONE_FREE;
}

static bool is_owned_by(int dir_fd, const char *name, const char *task_path)
{
    char owner[PATH_MAX];
    ssize_t len = readlinkat(dir_fd, name, owner, sizeof owner);

    return len == (ssize_t)strlen(task_path) && !memcmp(owner, task_path, (size_t)len);
}

static void remove_dirs_if_empty(void)
{
    rmdir(ranges_dir);
    rmdir(run_dir);
}

int id_range_release(const char *task_path)
{
    scope(file_close) int dir_fd = -1;
    int r = network_lock_directory(ranges_dir, &dir_fd);

    if (r < 0)
        return r == -ENOENT ? 0 : err_new(r);
    for (unsigned i = 0; i < ID_RANGE_COUNT; i++) {
        char name[NAME_BYTES];

        snprintf(name, sizeof name, "%u", nth_choice(task_path, i));
        if (!is_owned_by(dir_fd, name, task_path))
            continue;
        if (unlinkat(dir_fd, name, 0) < 0)
            return err_new(-errno);
        break;
    }
    remove_dirs_if_empty();
    return 0;
}

int id_range_sweep(void)
{
    scope(file_close) int lock = -1;
    scope(directory_close) DIR *entries = NULL;
    int r = network_lock_directory(ranges_dir, &lock);

    if (r < 0)
        return r == -ENOENT ? 0 : err_new(r);
    r = directory_open(ranges_dir, &entries);
    for (const char *entry; (entry = directory_read(entries, &r));)
        if (faccessat(lock, entry, F_OK, 0) < 0 && errno == ENOENT)
            unlinkat(lock, entry, 0);
    remove_dirs_if_empty();
    return err_up(r);
}
