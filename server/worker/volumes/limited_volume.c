#include "server/worker/volumes/limited_volume.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/xattr.h>

#include "server/base/crc32c.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/program.h"
#include "server/system/program_path.h"
#include "server/worker/volumes/disk_image.h"
#include "storage/files/file.h"

enum { FORMAT_TIMEOUT_MS = 10 * 60 * 1000 };

/* The caller frees the result. */
static char *image_path(const char *path)
{
    return getxattr(path, LIMITED_VOLUME_ATTRIBUTE, NULL, 0) >= 0 ? mem_format("%s/image", path)
                                                                  : mem_string(path);
}

uint64_t limited_volume_size(const char *path)
{
    scope(text_free) char *image = image_path(path);
    struct stat st;

    return lstat(image, &st) == 0 && limited_volume_has_mode(st.st_mode) ? (uint64_t)st.st_size : 0;
}

/* Each name has one byte of the file. A task could hold a lock on the volume itself for ever. */
int limited_volume_lock(const char *dir, const char *name, enum volume_lock how)
{
    scope(text_free) char *path = mem_format("%s/volumes.lock", dir);
    const struct flock range = {.l_type = how == VOLUME_LOCK_READ ? F_RDLCK : F_WRLCK,
                                .l_start = crc32c(0, name, strlen(name)),
                                .l_len = 1};
    const int command = how == VOLUME_LOCK_TRY_WRITE ? F_OFD_SETLK : F_OFD_SETLKW;
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600), r;

    if (fd >= 0 && TEMP_FAILURE_RETRY(fcntl(fd, command, &range)) == 0)
        return fd;
    r = -errno;
    file_close(fd);
    return err_new(r);
}

static char *format(const char *image, uint64_t size_bytes)
{
    scope(text_free) char *mkfs = program_path("mkfs.ext4");
    const char *const argv[] = {mkfs ? mkfs : "mkfs.ext4",
                                "-qF",
                                "-b4096",
                                "-m0",
                                "-Osparse_super2,^resize_inode",
                                "-Elazy_itable_init,lazy_journal_init,nodiscard",
                                image,
                                NULL};
    const struct program program = {.argv = argv, .timeout_ms = FORMAT_TIMEOUT_MS};
    scope(file_close) int fd = open(image, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    char *problem = NULL;
    int r = fd < 0 || ftruncate(fd, (off_t)size_bytes) < 0 || fchmod(fd, S_ISVTX | 0600) < 0
                ? -errno
                : program_run(&program, NULL, &problem);

    return r < 0 && !problem ? mem_format("%s: %s", image, strerror(-r)) : problem;
}

char *limited_volume_create(const char *path, uint64_t size_bytes)
{
    scope(text_free) char *image = NULL;

    if (setxattr(path, LIMITED_VOLUME_ATTRIBUTE, "ext4", strlen("ext4"), 0) < 0 && errno != ENOENT)
        return mem_format("%s: %s", path, strerror(errno));
    image = image_path(path);
    return format(image, size_bytes);
}

char *limited_volume_mount(const char *path, const char *mount_path, char **out_files)
{
    scope(text_free) char *files = mem_format("%s/data", mount_path), *image = image_path(path);
    int r = access(files, F_OK) == 0
                ? 0
                : disk_image_share_file(image, mount_path, "discard,noinit_itable");

    if (r < 0)
        return mem_format("%s cannot be mounted: %s", path, strerror(-r));
    *out_files = steal(files);
    return NULL;
}
