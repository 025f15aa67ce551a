#include "server/worker/volumes/limited_volume.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "server/base/crc32c.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/program.h"
#include "server/system/program_path.h"
#include "server/worker/runtime/tree.h"
#include "server/worker/volumes/disk_image.h"
#include "server/worker/volumes/file_systems.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

#define NO_TIMEOUT_MS (UINT64_MAX / 2) /* Copying takes as long as the volume is large. */

uint64_t limited_volume_size(const char *path)
{
    struct stat st;

    return lstat(path, &st) == 0 && limited_volume_has_mode(st.st_mode) ? (uint64_t)st.st_size : 0;
}

/* Each name has one byte of the file. A task could hold a lock on the volume itself for ever. */
int limited_volume_lock(const char *dir, const char *name, bool is_exclusive)
{
    scope(text_free) char *path = mem_format("%s/volumes.lock", dir);
    const struct flock range = {.l_type = is_exclusive ? F_WRLCK : F_RDLCK,
                                .l_start = crc32c(0, name, strlen(name)),
                                .l_len = 1};
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600), r;

    if (fd >= 0 && TEMP_FAILURE_RETRY(fcntl(fd, F_OFD_SETLKW, &range)) == 0)
        return fd;
    r = -errno;
    file_close(fd);
    return err_new(r);
}

char *limited_volume_mount(const char *path, const char *mount_path, char **out_files)
{
    scope(text_free) char *files = mem_format("%s/data", mount_path);
    int r = access(files, F_OK) == 0
                ? 0
                : disk_image_share_file(path, mount_path, "discard,noinit_itable");

    if (r < 0)
        return mem_format("%s cannot be mounted: %s", path, strerror(-r));
    *out_files = steal(files);
    return NULL;
}

/* ---- rebuilding */

struct rebuild {
    const char *path, *draft, *scratch;
    uint64_t size_bytes;
};

static char *run(const char *const *argv)
{
    const struct program program = {.argv = argv, .timeout_ms = NO_TIMEOUT_MS};
    char *problem = NULL;
    int r = program_run(&program, NULL, &problem);

    return r == 0 || problem ? problem : mem_format("%s: %s", argv[0], strerror(-r));
}

static char *format(const char *image, uint64_t size_bytes)
{
    scope(text_free) char *mkfs = program_path("mkfs.ext4");
    scope(file_close) int fd = open(image, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

    if (fd < 0 || ftruncate(fd, (off_t)size_bytes) < 0 || fchmod(fd, S_ISVTX | 0600) < 0)
        return mem_format("%s: %s", image, strerror(errno));
    return run((const char *[]){mkfs ? mkfs : "mkfs.ext4", "-qF", "-b4096", "-m0",
                                "-Osparse_super2,^resize_inode",
                                "-Elazy_itable_init,lazy_journal_init,nodiscard", image, NULL});
}

static char *copy_files(const char *from, const char *to)
{
    scope(text_free) char *all = mem_format("%s/.", from);
    scope(file_close) int top = -1;
    char *problem = run((const char *[]){"cp", "-a", "--sparse=always", all, to, NULL});

    if (problem && strstr(problem, strerror(ENOSPC))) {
        free(problem);
        return mem_string("its files do not fit: raise the limit");
    }
    if (problem)
        return problem;
    top = open(to, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return top < 0 || syncfs(top) < 0 ? mem_format("%s: %s", to, strerror(errno)) : NULL;
}

/* Runs in a process of its own, whose mounts end with it. */
static char *fill_draft(const void *context)
{
    const struct rebuild *rebuild = context;
    scope(text_free) char *old_mount = mem_format("%s/@old", rebuild->scratch), *from = NULL;
    scope(text_free) char *new_mount = mem_format("%s/@new", rebuild->scratch), *to = NULL;
    char *problem = file_systems_isolate_mounts();

    setenv("LC_ALL", "C", 1); /* An error of cp is recognized by its text. */
    if (!problem)
        problem = format(rebuild->draft, rebuild->size_bytes);
    if (!problem && limited_volume_size(rebuild->path) != 0)
        problem = limited_volume_mount(rebuild->path, old_mount, &from);
    if (!problem)
        problem = limited_volume_mount(rebuild->draft, new_mount, &to);
    return to ? copy_files(from ? from : rebuild->path, to) : problem;
}

static char *install(const char *draft, const char *path)
{
    scope(file_close) int image = open(draft, O_RDONLY | O_CLOEXEC);
    int r;

    if (image < 0 || fsync(image) < 0 ||
        renameat2(AT_FDCWD, draft, AT_FDCWD, path, RENAME_EXCHANGE) < 0)
        return mem_format("%s: %s", draft, strerror(errno));
    r = directory_sync_parent(path);
    if (r < 0)
        (void)renameat2(AT_FDCWD, draft, AT_FDCWD, path, RENAME_EXCHANGE);
    return r < 0 ? mem_format("%s: %s", path, strerror(-r)) : NULL;
}

char *limited_volume_rebuild(const char *path, uint64_t size_bytes, const char *draft,
                             const char *scratch)
{
    const struct rebuild rebuild = {path, draft, scratch, size_bytes};
    struct statx st;
    char *problem;

    if (statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, STATX_TYPE, &st) < 0)
        return mem_format("%s: %s", path, strerror(errno));
    if (S_ISLNK(st.stx_mode) || (st.stx_attributes & STATX_ATTR_MOUNT_ROOT))
        return mem_format("%s is a symbolic link or a mount point: remove the limit", path);
    problem = file_systems_run_apart(fill_draft, &rebuild);
    if (!problem)
        problem = install(draft, path);
    (void)tree_remove(draft); /* volumes_clean_up() tries again. */
    return problem;
}
