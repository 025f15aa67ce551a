#include "server/worker/volumes/store/store_image.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/btrfs.h>
#include <linux/fs.h>
#include <linux/loop.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statfs.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/program.h"
#include "server/system/program_path.h"
#include "server/worker/volumes/disk_image.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

#define LABEL "cais-store"

/* Like ext4, the store has no checksums of data. With them, a program that changes its buffer
 * during a write with O_DIRECT makes the file unreadable.
 *
 * Also like ext4, an fsync() makes all earlier links and renames durable. Programs such as git rely
 * on that, and btrfs's tree log would keep a later name and lose an earlier one. */
#define MOUNT_OPTIONS "nodatasum,notreelog,discard=async"

enum { MIB = 1 << 20, FORMAT_TIMEOUT_MS = 10 * 60 * 1000 };

static const off_t ext4_max_file_bytes = ((off_t)16 << 40) - MIB;

bool store_image_exists(const char *dir)
{
    scope(text_free) char *image = mem_format(STORE_IMAGE_PATH, dir);

    return access(image, F_OK) == 0 || errno == EIO;
}

/* The label also identifies an image that was deleted, or whose disk has failed. */
bool store_image_is_mounted(const char *dir)
{
    scope(text_free) char *path = mem_format(STORE_PATH, dir);
    scope(file_close) int root = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    char label[FSLABEL_MAX] = "";

    return root >= 0 && ioctl(root, FS_IOC_GETFSLABEL, label) == 0 && strcmp(label, LABEL) == 0;
}

/* Locking a directory needs no space. */
int store_image_lock(const char *dir)
{
    scope(text_free) char *volumes = mem_format("%s/volumes", dir);
    int r = directory_make(volumes);
    int fd = r < 0 ? -1 : open(volumes, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (r < 0)
        return err_up(r);
    if (fd >= 0 && TEMP_FAILURE_RETRY(flock(fd, LOCK_EX)) == 0)
        return fd;
    r = -errno;
    file_close(fd);
    return err_new(r);
}

/* Return the size that the image should have, or 0 if that is unknown. */
static off_t wanted_bytes(int image)
{
    struct statfs disk;
    off_t bytes;

    if (fstatfs(image, &disk) < 0)
        return 0;
    bytes = (off_t)disk.f_blocks * disk.f_frsize / MIB * MIB;
    return disk.f_type == EXT4_SUPER_MAGIC ? MIN(bytes, ext4_max_file_bytes) : bytes;
}

/* A second copy of the metadata would double the writes of each fsync(), on the same disk. */
static char *format(const char *file)
{
    scope(text_free) char *mkfs = program_path("mkfs.btrfs");
    const char *const argv[] = {
        mkfs ? mkfs : "mkfs.btrfs", "-qK", "-msingle", "-dsingle", "-L", LABEL, file, NULL};
    const struct program program = {
        .argv = argv, .timeout_ms = FORMAT_TIMEOUT_MS, .is_foreign = true};
    scope(file_close) int fd = open(file, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    char *problem = NULL;
    int r;

    if (fd < 0 || ftruncate(fd, wanted_bytes(fd)) < 0)
        return mem_format("%s: %s", file, strerror(errno));
    r = program_run(&program, NULL, &problem);
    if (r == 0 && fsync(fd) < 0)
        r = -errno;
    return r < 0 && !problem ? mem_format("%s: %s", file, strerror(-r)) : problem;
}

char *store_image_create(const char *dir)
{
    scope(text_free) char *image = mem_format(STORE_IMAGE_PATH, dir);
    scope(text_free) char *draft = mem_format("%s.draft", image);
    char *problem;
    int r;

    unlink(draft); /* The mkfs of a killed process may still write to it. */
    problem = format(draft);
    if (problem) {
        unlink(draft);
        return problem;
    }
    r = renameat2(AT_FDCWD, draft, AT_FDCWD, image, RENAME_NOREPLACE) < 0
            ? -errno
            : directory_sync_parent(image);
    return r < 0 ? mem_format("%s: %s", image, strerror(-r)) : NULL;
}

/* Access times would make a volume that is only read differ from its last state. */
char *store_image_mount(const char *dir)
{
    scope(text_free) char *image = mem_format(STORE_IMAGE_PATH, dir), *device = NULL;
    scope(text_free) char *path = mem_format(STORE_PATH, dir);
    scope(file_close) int loop = disk_image_share_device(image, true, &device);
    int r = loop < 0 ? loop : directory_make(path);

    if (r == 0 && mount(device, path, "btrfs", MS_NOATIME, MOUNT_OPTIONS) < 0)
        r = -errno;
    return r < 0 ? mem_format("%s cannot be mounted: %s", image, strerror(-r)) : NULL;
}

int store_image_grow(const char *dir)
{
    scope(text_free) char *file = mem_format(STORE_IMAGE_PATH, dir), *device = NULL;
    scope(text_free) char *path = mem_format(STORE_PATH, dir);
    scope(file_close) int image = open(file, O_WRONLY | O_CLOEXEC), loop = -1;
    scope(file_close) int root = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct btrfs_ioctl_dev_info_args info = {.devid = 1};
    const off_t bytes = wanted_bytes(image);
    struct stat st;

    if (image < 0 || root < 0 || fstat(image, &st) < 0 ||
        ioctl(root, BTRFS_IOC_DEV_INFO, &info) < 0)
        return err_new(-errno);
    if ((off_t)info.total_bytes >= bytes)
        return 0;
    loop = disk_image_share_device(file, true, &device);
    if (loop < 0)
        return err_up(loop);
    if (ftruncate(image, MAX(bytes, st.st_size)) < 0 || fsync(image) < 0 ||
        ioctl(loop, LOOP_SET_CAPACITY) < 0 ||
        ioctl(root, BTRFS_IOC_RESIZE, &(struct btrfs_ioctl_vol_args){.name = "max"}) < 0)
        return err_new(-errno);
    return 0;
}

/* Removing the mount point also removes the mount's copies in other namespaces. */
int store_image_unmount(const char *dir)
{
    scope(text_free) char *path = mem_format(STORE_PATH, dir);

    if (!store_image_is_mounted(dir))
        return 0;
    while (store_image_is_mounted(dir))
        if (umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW) < 0)
            return err_new(-errno);
    rmdir(path);
    return 0;
}
