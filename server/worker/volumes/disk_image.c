#include "server/worker/volumes/disk_image.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <libgen.h>
#include <linux/loop.h>
#include <linux/major.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/system/program.h"
#include "server/system/program_path.h"
#include "server/worker/runtime/tree.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum {
    BLOCK_BYTES = 4096,
    ATTACH_TRIES = 1000,
    SHARE_RETRY_MS = 20,
    FORMAT_TIMEOUT_MS = 10 * 60 * 1000
};

static const off_t image_bytes = (off_t)32 << 30;

/* From linux/ext4.h, which exists since Linux 6.4. */
#define EXT4_IOC_SHUTDOWN _IOR('X', 125, uint32_t)
enum { EXT4_GOING_FLAGS_DEFAULT = 0, EXT4_GOING_FLAGS_NOLOGFLUSH = 2 };

#define LOOP_CONTROL "/dev/loop-control"
#define LOOP_NAME    "cais-lab-disk"

/* By default ext4 commits every 5 s, and flushes a file that replaces another. Both would hide a
 * missing sync. */
#define MOUNT_OPTIONS "commit=86400,noauto_da_alloc,noinit_itable"

static char *image_path(const char *path)
{
    return mem_format("%s" DISK_IMAGE_SUFFIX, path);
}

static int stat_parent(const char *path, struct stat *out)
{
    scope(text_free) char *copy = mem_string(path);

    return stat(dirname(copy), out);
}

/* ---- loop devices */

/* Return a descriptor of the device, or -errno. Another process may take a free device first. */
static int loop_attach(int image, bool is_direct, char **out_path)
{
    const struct loop_config config = {
        .fd = (uint32_t)image,
        .block_size = is_direct ? BLOCK_BYTES : 0,
        .info = {.lo_flags = LO_FLAGS_AUTOCLEAR | (is_direct ? LO_FLAGS_DIRECT_IO : 0),
                 .lo_file_name = LOOP_NAME}};
    scope(file_close) int control = open(LOOP_CONTROL, O_RDWR | O_CLOEXEC);

    for (int i = 0; control >= 0 && i < ATTACH_TRIES; i++) {
        int number = ioctl(control, LOOP_CTL_GET_FREE);
        scope(text_free) char *path = number < 0 ? NULL : mem_format("/dev/loop%d", number);
        int loop = path ? open(path, O_RDWR | O_CLOEXEC) : -1;
        int r = loop < 0 || ioctl(loop, LOOP_CONFIGURE, &config) < 0 ? -errno : 0;

        if (r == 0) {
            *out_path = steal(path);
            return loop;
        }
        file_close(loop);
        if (r != -EBUSY && r != -ENXIO)
            return err_new(r);
    }
    return err_new(control < 0 ? -errno : -EBUSY);
}

/* Like loop_attach(), for the device to which the image is attached already. */
static int loop_reopen(int image, char **out_path)
{
    scope(directory_close) DIR *devices = opendir("/dev");
    struct stat st;

    if (!devices || fstat(image, &st) < 0)
        return err_new(-errno);
    for (const char *name; (name = directory_read(devices, NULL));) {
        int loop = fnmatch("loop[0-9]*", name, 0) == 0
                       ? openat(dirfd(devices), name, O_RDONLY | O_CLOEXEC)
                       : -1;
        struct loop_info64 info;

        if (loop >= 0 && ioctl(loop, LOOP_GET_STATUS64, &info) == 0 &&
            info.lo_device == st.st_dev && info.lo_inode == st.st_ino) {
            *out_path = mem_format("/dev/%s", name);
            return loop;
        }
        file_close(loop);
    }
    return -EBUSY;
}

/* Two devices for one image would corrupt it. A device holds its open file, and so that file's
 * lock, for exactly as long as it is attached. Return -EBUSY while another process attaches or
 * releases one. */
static int loop_share(const char *file, bool is_direct, char **out_path)
{
    scope(file_close) int image = open(file, O_RDWR | O_NOFOLLOW | O_CLOEXEC);

    if (image < 0)
        return err_new(-errno);
    if (flock(image, LOCK_EX | LOCK_NB) == 0)
        return loop_attach(image, is_direct, out_path);
    return errno == EWOULDBLOCK ? loop_reopen(image, out_path) : err_new(-errno);
}

/* Open the device that a lab has mounted at `path`. Return -1 if there is none. */
static int loop_find(const char *path, struct loop_info64 *out)
{
    scope(text_free) char *link = NULL;
    scope(text_free) char *target = NULL;
    scope(text_free) char *device = NULL;
    struct stat parent, root;
    int loop;

    if (stat_parent(path, &parent) < 0 || lstat(path, &root) < 0 || root.st_dev == parent.st_dev ||
        major(root.st_dev) != LOOP_MAJOR)
        return -1;
    link = mem_format("/sys/dev/block/%d:%u", LOOP_MAJOR, minor(root.st_dev));
    target = realpath(link, NULL);
    device = target ? mem_format("/dev%s", strrchr(target, '/'))
                    : mem_format("/dev/loop%u", minor(root.st_dev));
    loop = open(device, O_RDONLY | O_CLOEXEC);
    if (loop >= 0 && ioctl(loop, LOOP_GET_STATUS64, out) == 0 &&
        memcmp(out->lo_file_name, LOOP_NAME, sizeof LOOP_NAME) == 0)
        return loop;
    file_close(loop);
    return -1;
}

/* An open file or another mount namespace can keep a file system alive after it was shut down, and
 * it could then write old metadata over its successor's. So its device is moved beyond the image.
 */
static int loop_fence(int loop, struct loop_info64 info)
{
    info.lo_offset = INT64_MAX / BLOCK_BYTES * BLOCK_BYTES;
    return ioctl(loop, LOOP_SET_STATUS64, &info) < 0 ? err_new(-errno) : 0;
}

/* ---- mounts */

bool disk_image_is_mounted(const char *path)
{
    struct loop_info64 info;
    scope(file_close) int loop = loop_find(path, &info);

    return loop >= 0;
}

int disk_image_shut_down(const char *path, bool flushes)
{
    uint32_t how = flushes ? EXT4_GOING_FLAGS_DEFAULT : EXT4_GOING_FLAGS_NOLOGFLUSH;
    scope(file_close) int root = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    struct loop_info64 info;
    scope(file_close) int loop = loop_find(path, &info);
    struct stat directory, device;

    /* Had somebody unmounted the image, this would shut down the machine's own file system. */
    if (root < 0 || loop < 0 || fstat(root, &directory) < 0 || fstat(loop, &device) < 0 ||
        directory.st_dev != device.st_rdev)
        return err_new(-ENODEV);
    return ioctl(root, EXT4_IOC_SHUTDOWN, &how) < 0 ? err_new(-errno) : 0;
}

enum { NOT_MOUNTED = 1 };

/* End the topmost mount's use of the image. May return NOT_MOUNTED. */
static int release(const char *path, bool unmounts)
{
    struct loop_info64 info;
    scope(file_close) int loop = loop_find(path, &info);

    if (loop < 0)
        return NOT_MOUNTED;
    (void)disk_image_shut_down(path, true); /* One that cannot be flushed must be released too. */
    if (unmounts && umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW) < 0)
        return err_new(-errno);
    return err_up(loop_fence(loop, info));
}

/* Removing the mount point also removes the mount's copies in other namespaces. */
int disk_image_unmount(const char *path)
{
    bool is_ours = disk_image_exists(path);
    int r;

    while ((r = release(path, true)) == 0)
        is_ours = true;
    if (is_ours)
        rmdir(path);
    return r < 0 ? err_up(r) : 0;
}

int disk_image_mount_file(const char *file, const char *path, const char *options)
{
    scope(text_free) char *device = NULL;
    scope(file_close) int image = open(file, O_RDWR | O_CLOEXEC);
    scope(file_close) int loop = image < 0 ? err_new(-errno) : loop_attach(image, false, &device);

    if (loop < 0)
        return err_up(loop);
    mkdir(path, 0700);
    return mount(device, path, "ext4", 0, options) < 0 ? err_new(-errno) : 0;
}

int disk_image_share_device(const char *file, bool is_direct, char **out_device)
{
    int loop = loop_share(file, is_direct, out_device);

    for (int i = 0; loop == -EBUSY && i < ATTACH_TRIES; i++) {
        poll(NULL, 0, SHARE_RETRY_MS);
        loop = loop_share(file, is_direct, out_device);
    }
    return loop;
}

int disk_image_share_file(const char *file, const char *path, const char *options)
{
    scope(text_free) char *device = NULL;
    scope(file_close) int loop = disk_image_share_device(file, false, &device);

    if (loop < 0)
        return loop;
    mkdir(path, 0700);
    return mount(device, path, "ext4", 0, options) < 0 ? err_new(-errno) : 0;
}

int disk_image_mount(const char *path)
{
    scope(text_free) char *image = image_path(path);
    int r = release(path, false);

    return err_up(r < 0 ? r : disk_image_mount_file(image, path, MOUNT_OPTIONS));
}

/* ---- creating */

const char *disk_image_lacks(void)
{
    scope(text_free) char *mkfs = program_path("mkfs.ext4");

    if (geteuid() != 0)
        return "disks need root";
    if (access(LOOP_CONTROL, R_OK | W_OK) < 0)
        return "disks need loop devices";
    return mkfs ? NULL : "disks need mkfs.ext4 (package e2fsprogs)";
}

bool disk_image_exists(const char *path)
{
    scope(text_free) char *image = image_path(path);

    return access(image, F_OK) == 0;
}

/* With these options an empty image takes 200 KiB. */
char *disk_image_format(const char *file, const char *contents)
{
    scope(text_free) char *mkfs = program_path("mkfs.ext4");
    const char *const argv[] = {mkfs ? mkfs : "mkfs.ext4",
                                "-qF",
                                "-b4096",
                                "-m0",
                                "-Jsize=64",
                                "-Oencrypt,sparse_super2,^resize_inode,^fast_commit",
                                "-Elazy_itable_init,lazy_journal_init,nodiscard,num_backup_sb=0",
                                "-d",
                                contents,
                                file,
                                NULL};
    const struct program program = {
        .argv = argv, .timeout_ms = FORMAT_TIMEOUT_MS, .is_foreign = true};
    scope(file_close) int fd = open(file, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    char *problem = NULL;

    if (fd < 0 || ftruncate(fd, image_bytes) < 0)
        return mem_format("%s: %s", file, strerror(errno));
    program_run(&program, NULL, &problem);
    return problem;
}

/* The volumes are removed only when their copy is durable, and has been mounted once. */
static int install(const char *draft, const char *path)
{
    scope(text_free) char *image = image_path(path);
    scope(text_free) char *lost = mem_format("%s/lost+found", path);
    bool is_empty = rmdir(path) == 0;
    int r = disk_image_mount_file(draft, path, MOUNT_OPTIONS);

    if (r < 0)
        return err_up(r);
    rmdir(lost);
    chmod(path, 0700);
    r = directory_sync(path);
    if (r == 0)
        r = renameat2(AT_FDCWD, draft, AT_FDCWD, image, 0) < 0 ? err_new(-errno)
                                                               : directory_sync_parent(path);
    if (r == 0 && is_empty)
        return 0;
    if (disk_image_unmount(path) == 0 && r == 0)
        (void)tree_remove(path); /* The mount hides what is left. */
    return err_up(r < 0 ? r : disk_image_mount(path));
}

char *disk_image_create(const char *path)
{
    scope(text_free) char *draft = mem_format("%s.draft", path);
    struct stat parent, volumes;
    char *problem;
    int r;

    if (disk_image_lacks())
        return mem_string(disk_image_lacks());
    mkdir(path, 0700);
    if (stat_parent(path, &parent) < 0 || lstat(path, &volumes) < 0 || !S_ISDIR(volumes.st_mode) ||
        volumes.st_dev != parent.st_dev)
        return mem_format("%s is not a plain directory", path);
    problem = disk_image_format(draft, path);
    r = problem ? 0 : install(draft, path);
    unlink(draft);
    return r < 0 ? mem_format("a disk cannot be mounted: %s", strerror(-r)) : problem;
}

/* ---- space */

/* A request that fails keeps what it got, and smaller ones take what it has left. */
int disk_image_fill(const char *path)
{
    struct loop_info64 info;
    scope(file_close) int loop = loop_find(path, &info);
    int fd = loop < 0 ? -1 : open(path, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
    int r;

    if (fd < 0)
        return err_new(loop < 0 ? -ENODEV : -errno);
    r = fallocate(fd, 0, 0, image_bytes) < 0 ? -errno : -EFBIG;
    if (r != -ENOSPC) {
        close(fd);
        return err_new(r);
    }
    for (off_t at = image_bytes; fallocate(fd, 0, at, BLOCK_BYTES) == 0;)
        at += BLOCK_BYTES;
    return fd;
}

uint64_t disk_image_unsynced_bytes(const char *path)
{
    struct loop_info64 info = {0};
    scope(file_close) int loop = loop_find(path, &info);
    scope(text_free) char *counter =
        mem_format("/sys/fs/ext4/loop%u/delayed_allocation_blocks", info.lo_number);
    scope(buffer_fini) struct buffer text = {0};

    if (loop < 0 || file_read(counter, SIZE_MAX, &text) < 0)
        return 0;
    return (uint64_t)number_prefix(buffer_text(&text)) * BLOCK_BYTES;
}
