#include "server/worker/volumes/file_system_root.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/volume_pool.h"
#include "server/system/program.h"
#include "server/worker/volumes/file_system_settings.h"
#include "storage/files/file.h"

enum { DIRECTORY = O_PATH | O_DIRECTORY | O_CLOEXEC };

/* ---- the top of a file system */

static char *open_directory(int dir, const char *path, const char *name, int *out_fd)
{
    *out_fd = openat(dir, path, DIRECTORY);
    return *out_fd < 0 ? mem_format("%s: %s", name, strerror(errno)) : NULL;
}

/* A failed automounter leaves its own mount there. */
static bool is_mounted(int dir)
{
    struct statx st;
    struct statfs fs;

    return statx(dir, "", AT_EMPTY_PATH, STATX_TYPE, &st) == 0 &&
           (st.stx_attributes & STATX_ATTR_MOUNT_ROOT) &&
           (fstatfs(dir, &fs) < 0 || fs.f_type != AUTOFS_SUPER_MAGIC);
}

static char *open_mounted(const Supervise__FileSystem *file_system, int *out_fd)
{
    const char *point = file_system->mount_point;
    scope(text_free) char *below = mem_format("./%s", file_system->source + strlen(point));
    scope(file_close) int dir = -1;
    char *problem = open_directory(AT_FDCWD, point, point, &dir);

    if (problem)
        return problem;
    if (!is_mounted(dir))
        return mem_format("nothing is mounted at %s: mount it, or specify the mount point that "
                          "contains it (--file-system %s=%s,mount=/...)",
                          point, file_system->id, file_system->source);
    return open_directory(dir, below, file_system->source, out_fd);
}

/* Only the lab's user may enter its file systems, because containers may leave setuid programs. */
static char *open_in_lab(const char *path, int *out_fd)
{
    scope(text_free) char *parent = mem_format("%.*s", (int)(strrchr(path, '/') - path), path);

    if ((mkdir(parent, 0700) < 0 && errno != EEXIST) || (mkdir(path, 0755) < 0 && errno != EEXIST))
        return mem_format("mkdir %s: %s", path, strerror(errno));
    return open_directory(AT_FDCWD, path, path, out_fd);
}

/* The task id in the environment identifies `mount` if the supervisor is killed. */
static char *open_export(const Supervise__FileSystem *file_system, const char *task_id,
                         const char *mount_path, int *out_fd)
{
    scope(text_free) char *marker = mem_format("CAIS_TASK_ID=%s", task_id);
    const char *const environment[] = {marker, "PATH=/usr/sbin:/usr/bin:/sbin:/bin", NULL};
    const char *const argv[] = {
        "/bin/mount",        "-n",       "-t", "nfs", "-o", file_system->options,
        file_system->source, mount_path, NULL};
    const struct program program = {.argv = argv,
                                    .environment = environment,
                                    .timeout_ms = file_system->timeout_s * UINT64_C(1000),
                                    .is_foreign = true};
    char *problem = NULL;
    int r = program_run(&program, NULL, &problem);

    if (r != 0)
        return r < 0 ? mem_format("mount: %s", strerror(-r)) : problem;
    problem = open_directory(AT_FDCWD, mount_path, file_system->source, out_fd);
    return problem || is_mounted(*out_fd) ? problem
                                          : mem_string("mount succeeded but nothing is mounted");
}

/* ---- walking down to the root directory */

/* A directory is created without permissions and gets them last. So any process that finds it in
 * that state completes it, whether its creator is slow or was killed. NFS has no rename that would
 * do this. */
static int set_permissions(int dir, const Supervise__User *owner, uint32_t mode)
{
    scope(text_free) char *path = mem_format("/proc/self/fd/%d", dir);
    struct stat st;

    if (fstat(dir, &st) < 0)
        return -errno;
    if (st.st_mode & 0777)
        return 0;
    if ((owner && chown(path, owner->uid, owner->gid) < 0) || chmod(path, mode) < 0)
        return -errno;
    return 0;
}

/* Open a subdirectory of `dir`, creating it first if configured. Returns a descriptor or -errno. */
static int open_subdir(const Supervise__FileSystem *file_system, int dir, const char *name,
                       bool is_first, bool is_last)
{
    bool is_top = is_first && file_system->is_pooled, creates = is_top || file_system->creates;
    int next = openat(dir, name, DIRECTORY | O_NOFOLLOW), r = 0;

    if (next < 0 && errno == ENOENT && creates && (mkdirat(dir, name, 0) == 0 || errno == EEXIST))
        next = openat(dir, name, DIRECTORY | O_NOFOLLOW);
    if (next < 0)
        return -errno;
    if (creates)
        r = is_last && !is_top ? set_permissions(next, file_system->owner, file_system->mode)
                               : set_permissions(next, NULL, 0755);
    if (r < 0)
        close(next);
    return r < 0 ? r : next;
}

static const char *describe_error(const Supervise__FileSystem *file_system, int error)
{
    if (error == ENOENT && text_starts_with(file_system->id, VOLUME_POOL_ID))
        return "the pool had it, and it is gone: check that this worker has the same pool as the "
               "others, or restore a backup";
    if (error == ENOENT && file_system->is_pooled)
        return "it does not exist: create it, or use an access point with CreationInfo";
    if (error == ENOENT && *file_system->access_point)
        return "it does not exist: create it, or give --access-point the option create=750";
    if (error == ENOENT)
        return "it does not exist: create it, or use an access point that creates it";
    if (error == ENOTDIR)
        return "a part of that path is a symbolic link or a file";
    if (error == EACCES || error == EPERM)
        return "the worker may not access or create it: an NFS export needs no_root_squash for "
               "that";
    return strerror(error);
}

char *file_system_root_open(const Supervise__FileSystem *file_system, const char *task_id,
                            const char *mount_path, int *out_fd)
{
    scope(text_free) char *path = mem_string(file_system->root);
    char *rest = *path ? path + 1 : NULL, *problem;
    int dir = -1;

    if (file_system_is_export(file_system))
        problem = open_export(file_system, task_id, mount_path, &dir);
    else if (*file_system->mount_point)
        problem = open_mounted(file_system, &dir);
    else
        problem = open_in_lab(file_system->source, &dir);
    if (problem) {
        file_close(dir);
        return problem;
    }
    while (rest && dir >= 0) {
        scope(file_close) int before = dir;
        const char *name = strsep(&rest, "/");

        dir = open_subdir(file_system, before, name, name == path + 1, !rest);
    }
    if (dir < 0)
        return mem_format("root directory %s: %s", file_system->root,
                          describe_error(file_system, -dir));
    *out_fd = dir;
    return NULL;
}
