#include "server/worker/volumes/directories.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/volumes/file_systems.h"
#include "server/worker/volumes/pool_volume.h"
#include "server/worker/volumes/volumes.h"
#include "storage/files/file.h"

/* Open a subdirectory of `dir`, creating it if it is missing. Rejects symlinks, which point into
 * volumes. */
static int open_subdir(int dir, const char *name)
{
    int next;

    if (strcmp(name, "..") == 0)
        return -EINVAL;
    if (mkdirat(dir, name, 0755) < 0 && errno != EEXIST)
        return -errno;
    next = openat(dir, name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    return next < 0 ? -errno : next;
}

/* Open the parent directory of `path` below work/. *out_last points to the last component within
 * `path`, and stays NULL if there is none. Returns a descriptor or -errno. */
static int open_parent(char *path, char **out_last)
{
    int dir = open("work", O_PATH | O_DIRECTORY | O_CLOEXEC);
    char *part;

    if (dir < 0)
        return -errno;
    while (dir >= 0 && (part = strsep(&path, "/"))) {
        int before = dir;

        if (!*part || strcmp(part, ".") == 0)
            continue;
        if (*out_last) {
            dir = open_subdir(before, *out_last);
            close(before);
        }
        *out_last = part;
    }
    return dir;
}

/* Two containers may have the same volume at the same path. */
static bool points_to(int dir, const char *name, const char *source)
{
    char target[PATH_MAX];
    ssize_t length = readlinkat(dir, name, target, sizeof target);

    return length == (ssize_t)strlen(source) && memcmp(target, source, (size_t)length) == 0;
}

/* Call before any process of the task runs. */
static int put_link(const char *path, const char *source)
{
    scope(text_free) char *parts = mem_string(path);
    char *last = NULL;
    scope(file_close) int dir = open_parent(parts, &last);

    if (dir < 0)
        return dir;
    if (!last || strcmp(last, "..") == 0)
        return -EINVAL;
    if (symlinkat(source, dir, last) == 0 || (errno == EEXIST && points_to(dir, last, source)))
        return 0;
    return -errno;
}

/* Let the container's user reach the task's volumes. Shared volumes stay root-only, because
 * containers may leave setuid programs there; this task's own volumes contain none. */
static char *open_to_user(const Supervise__Spec *spec, const Supervise__Container *container,
                          const struct volumes *volumes)
{
    scope(text_free) char *dir = realpath("../..", NULL);
    scope(text_free) char *shared = mem_format("%s/volumes/", dir ? dir : "");

    if (!container->user || geteuid() != 0 || container->user->uid == 0)
        return NULL;
    for (size_t i = 0; i < volumes->mount_count; i++)
        if (text_starts_with(volumes->mounts[i].source, shared) ||
            (volumes->mounts[i].is_shared &&
             pool_volume_file_system(spec, basename(volumes->mounts[i].source))))
            return mem_format("%s is a shared volume, which plain processes can only use as root: "
                              "give it a host.sourcePath",
                              volumes->mounts[i].destination);
    if (chmod("volumes", 0711) < 0 && errno != ENOENT)
        return mem_format("volumes: %s", strerror(errno));
    return NULL;
}

static char *link_volumes(const Supervise__Spec *spec, Supervise__Container *container)
{
    const Supervise__User *user = container->user;
    const char *working_dir = container->definition->working_directory;
    struct volumes volumes;
    char *problem = volumes_find(spec, container, &volumes);

    if (!problem)
        problem = file_systems_assign(spec, &volumes, user ? user->uid : geteuid(),
                                      user ? user->gid : getegid(), 0, container);
    if (!problem)
        problem = open_to_user(spec, container, &volumes);
    for (size_t i = 0; i < volumes.mount_count && !problem && !(working_dir && *working_dir); i++) {
        const struct oci_mount *mount = &volumes.mounts[i];
        int r = put_link(mount->destination, mount->source);

        if (r < 0)
            problem = mem_format("a plain process cannot have a volume at %s: %s",
                                 mount->destination, strerror(-r));
    }
    volumes_fini(&volumes);
    return problem;
}

int directories_prepare(const Supervise__Spec *spec)
{
    Supervise__Prepared prepared = SUPERVISE__PREPARED__INIT;
    scope(text_free) char *problem = NULL;
    scope(text_free) char *reason = NULL;

    for (size_t i = 0; i < spec->n_containers && !problem; i++) {
        problem = link_volumes(spec, spec->containers[i]);
        prepared.problem_container = spec->containers[i]->name;
    }
    if (problem)
        prepared.problem = reason = mem_format("CannotCreateContainerError: %s", problem);
    return err_up(task_dir_write_prepared(".", &prepared));
}
