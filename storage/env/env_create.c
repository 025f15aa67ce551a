#include "storage/env/env_create.h"

#include <errno.h>
#include <fcntl.h>
#include <lmdb.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/err.h"
#include "storage/env/env.h"

static const char temp_name[] = "birth.mdb";

static int errno_of(int rc)
{
    return rc > 0 ? -rc : rc < 0 ? -EIO : 0;
}

static int write_empty(int dir_fd)
{
    char path[64];
    MDB_env *mdb;
    int r = errno_of(mdb_env_create(&mdb));

    if (r < 0)
        return err_new(r);
    snprintf(path, sizeof path, "/proc/self/fd/%d/%s", dir_fd, temp_name);
    r = errno_of(mdb_env_open(mdb, path, MDB_NOSUBDIR | MDB_NOLOCK | MDB_NOTLS, 0600));
    if (r == 0)
        r = errno_of(mdb_env_sync(mdb, 1));
    mdb_env_close(mdb);
    return err_new(r);
}

int env_create_data_file(int dir_fd)
{
    struct stat stat;
    int r;

    if (fstatat(dir_fd, "data.mdb", &stat, 0) == 0 && stat.st_size > 0)
        return 0;
    /* Left over from an interrupted attempt. */
    if (unlinkat(dir_fd, temp_name, 0) < 0 && errno != ENOENT)
        return err_new(-errno);
    r = write_empty(dir_fd);
    if (r < 0)
        return err_up(r);
    if (renameat(dir_fd, temp_name, dir_fd, "data.mdb") < 0 || fsync(dir_fd) < 0)
        return err_new(-errno);
    return 0;
}

int env_remove(const char *dir)
{
    static const char *const files[] = {"data.mdb", "lock.mdb",      "birth.mdb",
                                        "journal",  "journal.birth", "reserve"};
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int r = 0;

    if (fd < 0)
        return errno == ENOENT ? 0 : err_new(-errno);
    for (size_t i = 0; r == 0 && i < sizeof files / sizeof *files; i++)
        if (unlinkat(fd, files[i], 0) < 0 && errno != ENOENT)
            r = err_new(-errno);
    if (r == 0 && fsync(fd) < 0) /* Their contents must not reappear. */
        r = err_new(-errno);
    close(fd);
    if (r == 0 && rmdir(dir) < 0)
        r = err_new(-errno);
    return r;
}
