#include "storage/files/directory.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"

int directory_sync(const char *path)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int r = fd < 0 || fsync(fd) < 0 ? -errno : 0;

    if (fd >= 0)
        close(fd);
    return err_new(r);
}

/* Return the parent directory. path/.. would be wrong if `path` is a symlink. */
static char *parent_of(const char *path)
{
    const char *slash = strrchr(path, '/');
    char *parent = mem_string(slash ? path : ".");

    if (slash)
        parent[slash == path ? 1 : slash - path] = '\0';
    return parent;
}

int directory_sync_parent(const char *path)
{
    scope(text_free) char *parent = parent_of(path);

    return err_up(directory_sync(parent));
}

static int make_parent(const char *path)
{
    if (mkdir(path, 0700) < 0)
        return errno == EEXIST ? 0 : err_new(-errno);
    return err_up(directory_sync_parent(path));
}

/* Sync even if the directory exists, because its creator may have died before syncing. */
static int make_last(const char *path)
{
    if (mkdir(path, 0700) < 0 && errno != EEXIST)
        return err_new(-errno);
    return err_up(directory_sync_parent(path));
}

int directory_make(const char *path)
{
    char *copy = mem_string(path);
    int r = 0;

    for (size_t len = strlen(copy); len > 1 && copy[len - 1] == '/'; len--)
        copy[len - 1] = '\0';
    for (char *at = copy + 1; r == 0 && *at; at++) {
        if (*at != '/' || at[-1] == '/')
            continue;
        *at = '\0';
        r = make_parent(copy);
        *at = '/';
    }
    if (r == 0)
        r = make_last(copy);
    free(copy);
    return err_up(r);
}

int directory_open(const char *path, DIR **out)
{
    *out = opendir(path);
    return *out || errno == ENOENT ? 0 : err_new(-errno);
}

const char *directory_read(DIR *dir, int *out_error)
{
    while (dir) {
        const struct dirent *entry;

        errno = 0;
        entry = readdir(dir);
        if (!entry && errno != 0 && out_error)
            *out_error = err_new(-errno);
        if (!entry)
            break;
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
            return entry->d_name;
    }
    return NULL;
}
