#include "server/worker/volumes/store/store_space.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/btrfs.h>
#include <linux/btrfs_tree.h>
#include <linux/fs.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/worker/volumes/store/store_chunks.h"
#include "server/worker/volumes/store/store_image.h"
#include "server/worker/volumes/store/subvolume.h"
#include "storage/files/file.h"

/* It is allocated and never written, so it takes space in the store and none on the disk. */
#define BALLAST "ballast"

enum {
    MIB = 1 << 20,
    /* What the store leaves to others is half of what eviction.h calls nearly full. So a task that
     * fills the disk with other files is stopped before volumes have no space. */
    MARGIN_DIVISOR = 40,
    MARGIN_MAX_BYTES = 512 * MIB,
    SLACK_DIVISOR = 16, /* The store offers a sixteenth less than it may, and at most an eighth. */
    TOLERANCE_BYTES = 8 * MIB,
    STEP_MAX_BYTES = 1024 * MIB,
    SPACES_MAX = 16, /* Kinds of chunks that btrfs reports. */
};

uint64_t store_space_available(const char *dir)
{
    scope(text_free) char *volumes = mem_format("%s/volumes", dir);
    struct statvfs disk;
    uint64_t bytes, margin;

    if (statvfs(volumes, &disk) < 0 && statvfs(dir, &disk) < 0)
        return 0;
    bytes = disk.f_bavail * disk.f_frsize;
    margin = MIN(disk.f_blocks * disk.f_frsize / MARGIN_DIVISOR, MARGIN_MAX_BYTES);
    return bytes > margin ? bytes - margin : 0;
}

/* ---- the image's blocks */

/* One failed write of metadata makes btrfs read-only. One of data only fails its file's fsync(). */
static int reserve_metadata(void *image, const struct store_chunk *chunk)
{
    if (chunk->is_data ||
        fallocate(*(int *)image, 0, (off_t)chunk->physical, (off_t)chunk->bytes) == 0)
        return 0;
    return errno == ENOSPC || errno == EOPNOTSUPP ? 0 : err_new(-errno);
}

static int trim_data(void *root, const struct store_chunk *chunk)
{
    struct fstrim_range range = {.start = chunk->logical, .len = chunk->bytes};

    if (!chunk->is_data || ioctl(*(int *)root, FITRIM, &range) == 0)
        return 0;
    return errno == EOPNOTSUPP ? 0 : err_new(-errno);
}

/* On a large disk, each chunk of metadata would otherwise reserve 1 GiB. It lasts until the store
 * is unmounted, and needs Linux 6.0. */
static void prefer_small_chunks(int root)
{
    struct btrfs_ioctl_fs_info_args info = {0};
    scope(buffer_fini) struct buffer path = {0};

    if (ioctl(root, BTRFS_IOC_FS_INFO, &info) < 0)
        return;
    buffer_append_text(&path, "/sys/fs/btrfs/");
    for (size_t i = 0; i < sizeof info.fsid; i++)
        buffer_append_format(&path, i >= 4 && i <= 10 && i % 2 == 0 ? "-%02x" : "%02x",
                             info.fsid[i]);
    buffer_append_text(&path, "/allocation/metadata/chunk_size");
    (void)file_write_setting(buffer_text(&path), "256M");
}

/* Return how much files have allocated without writing it. They can write it at any time, and only
 * then does it take space on the disk. */
static off_t unwritten_bytes(int root, int image)
{
    union {
        struct btrfs_ioctl_space_args args;
        char bytes[sizeof(struct btrfs_ioctl_space_args) +
                   SPACES_MAX * sizeof(struct btrfs_ioctl_space_info)];
    } request = {.args.space_slots = SPACES_MAX};
    struct stat file, ballast = {0};
    off_t promised = 0;

    if (ioctl(root, BTRFS_IOC_SPACE_INFO, &request) < 0 || fstat(image, &file) < 0)
        return 0;
    (void)fstatat(root, BALLAST, &ballast, 0);
    for (size_t i = 0; i < request.args.total_spaces; i++) {
        const struct btrfs_ioctl_space_info *space = &request.args.spaces[i];

        if (space->flags & BTRFS_BLOCK_GROUP_DATA)
            promised += (off_t)space->used_bytes;
        else if (space->flags & BTRFS_BLOCK_GROUP_TYPE_MASK) /* See reserve_metadata(). */
            promised += (off_t)space->total_bytes;
    }
    return MAX(promised - (ballast.st_blocks + file.st_blocks) * S_BLKSIZE, 0);
}

/* ---- the ballast */

/* Return by how much the ballast should grow, or shrink if that is negative. */
static off_t excess_bytes(const char *dir, int root, int image)
{
    const off_t left = (off_t)store_space_available(dir) - unwritten_bytes(root, image);
    const off_t allowed = MAX(left, 0), slack = allowed / SLACK_DIVISOR;
    struct statvfs store;
    off_t excess;

    if (fstatvfs(root, &store) < 0)
        return 0;
    excess = (off_t)(store.f_bavail * store.f_frsize) - (allowed - slack);
    return MAX(excess, -excess) > MAX(slack, TOLERANCE_BYTES) ? excess / MIB * MIB : 0;
}

/* The end of the free space may be promised to writes that are still in the page cache. */
static int grow_ballast(int ballast, off_t size, off_t wanted)
{
    for (off_t step = STEP_MAX_BYTES; size < wanted && step >= MIB;) {
        step = MIN(step, wanted - size);
        if (fallocate(ballast, 0, size, step) == 0)
            size += step;
        else if (errno == ENOSPC)
            step = step / 2 / MIB * MIB;
        else
            return err_new(-errno);
    }
    return 0;
}

static int resize_ballast(int root, off_t change)
{
    scope(file_close) int ballast = openat(root, BALLAST, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    struct stat st;

    if (ballast < 0 || fstat(ballast, &st) < 0)
        return err_new(-errno);
    if (change > 0)
        return err_up(grow_ballast(ballast, st.st_size, st.st_size + change));
    if (st.st_size > 0 && ftruncate(ballast, MAX(st.st_size + change, 0)) < 0)
        return err_new(-errno);
    return 0;
}

/* Freed blocks return to the disk first: under the ballast they would stay taken. */
static int follow_disk(const char *dir, const char *path, int root, int image)
{
    off_t excess = excess_bytes(dir, root, image);
    int r = excess > 0 ? subvolume_commit(path) : 0;

    if (r == 0 && excess > 0) {
        r = store_chunks_each(root, trim_data, &root);
        excess = excess_bytes(dir, root, image);
    }
    if (r < 0 || excess == 0)
        return err_up(r);
    r = resize_ballast(root, excess);
    return err_up(r < 0 ? r : subvolume_commit(path)); /* Only then does statvfs() show it. */
}

int store_space_adjust(const char *dir)
{
    scope(text_free) char *path = mem_format(STORE_PATH, dir);
    scope(text_free) char *file = mem_format(STORE_IMAGE_PATH, dir);
    scope(file_close) int root = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    scope(file_close) int image = root < 0 ? -1 : open(file, O_WRONLY | O_CLOEXEC);
    int r;

    if (image < 0 || TEMP_FAILURE_RETRY(flock(root, LOCK_EX)) < 0)
        return err_new(-errno);
    prefer_small_chunks(root);
    r = store_chunks_each(root, reserve_metadata, &image);
    return err_up(r < 0 ? r : follow_disk(dir, path, root, image));
}
