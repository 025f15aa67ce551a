#include "server/lab/disks_clocks/unsynced.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/lab/disks_clocks/defect_table.h"
#include "server/worker/supervisor/root.h"
#include "server/worker/volumes/disk_image.h"
#include "storage/files/file.h"

enum {
    SECTOR_BYTES = 512, /* A disk writes this much atomically. */
    BLOCK_BYTES = 4096,
    FORGOTTEN_BLOCKS_MAX = 16384,
    TORN_FILES_MAX = 64,
    RECENT_S = 60, /* Linux writes pages back after about 30 s. */
};

/* A block of a file, as the disk has it. */
struct block {
    off_t at;
    uint8_t bytes[BLOCK_BYTES];
};

/* A regular file on a disk. */
struct disk_file {
    int image;
    const char *disk;
    const char *name; /* Relative to the disk. */
    const struct stat *status;
};

/* ---- finding unsynced blocks */

static int each_file(const char *disk, int (*each)(void *context, const struct disk_file *file),
                     void *context)
{
    scope(text_free) char *path = mem_format("%s" DISK_IMAGE_SUFFIX, disk);
    scope(file_close) int image = open(path, O_RDWR | O_CLOEXEC);
    char *const roots[] = {(char *)disk, NULL};
    FTS *tree = image < 0 ? NULL : fts_open(roots, FTS_PHYSICAL | FTS_NOCHDIR | FTS_XDEV, NULL);
    int r = 0;

    if (!tree)
        return err_new(-errno);
    for (const FTSENT *entry; r == 0 && (entry = fts_read(tree));)
        if (entry->fts_info == FTS_F)
            r = each(context, &(struct disk_file){image, disk, entry->fts_path + strlen(disk) + 1,
                                                  entry->fts_statp});
    fts_close(tree);
    return err_up(r);
}

/* Return where the image has a file's block, or 0 if it has no data for it yet. */
static off_t place_in_image(int fd, off_t at)
{
    union {
        struct fiemap map;
        uint8_t space[sizeof(struct fiemap) + sizeof(struct fiemap_extent)];
    } query = {.space = {0}};
    const struct fiemap_extent *extent = query.map.fm_extents;

    query.map = (struct fiemap){.fm_start = (uint64_t)at, .fm_length = 1, .fm_extent_count = 1};
    if (ioctl(fd, FS_IOC_FIEMAP, &query) < 0 || query.map.fm_mapped_extents == 0 ||
        extent->fe_flags & (FIEMAP_EXTENT_UNKNOWN | FIEMAP_EXTENT_UNWRITTEN))
        return 0;
    return (off_t)(extent->fe_physical - extent->fe_logical) + at;
}

/* Fill `out`, with zeroes after the file's end. Return how many bytes the file has there. */
static size_t read_padded(int fd, off_t at, uint8_t *out, size_t size)
{
    ssize_t n = pread(fd, out, size, at);
    size_t len = n < 0 ? 0 : (size_t)n;

    memset(out + len, 0, size - len);
    return len;
}

/* Return mincore()'s vector for the file, or NULL. The caller frees the result. */
static uint8_t *cached_pages(int fd, size_t size, size_t page_bytes)
{
    void *base = mmap(NULL, size, PROT_READ, MAP_SHARED, fd, 0);
    uint8_t *pages;

    if (base == MAP_FAILED)
        return NULL;
    pages = mem_new_array(uint8_t, howmany(size, page_bytes));
    mincore(base, size, pages);
    munmap(base, size);
    return pages;
}

/* Append a struct block for each of the first `max` unsynced blocks. */
static void find_unsynced(const struct disk_file *file, int fd, size_t max, struct buffer *out)
{
    const size_t size = (size_t)file->status->st_size, page_bytes = (size_t)getpagesize();
    uint8_t *pages = cached_pages(fd, size, page_bytes);

    posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM); /* Reading ahead would cache the whole file. */
    for (size_t at = 0; pages && at < size && max > 0; at += BLOCK_BYTES) {
        struct block stored;
        uint8_t cached[BLOCK_BYTES];
        size_t len;
        off_t place;

        if (!(pages[at / page_bytes] & 1))
            continue;
        stored = (struct block){.at = (off_t)at};
        len = read_padded(fd, stored.at, cached, sizeof cached);
        place = place_in_image(fd, stored.at);
        if (place)
            read_padded(file->image, place, stored.bytes, len);
        if (memcmp(cached, stored.bytes, len) == 0)
            continue;
        buffer_append(out, &stored, sizeof stored);
        max--;
    }
    free(pages);
}

static uint64_t key_of(const struct disk_file *file)
{
    return defect_file_key(file->status->st_dev, file->status->st_ino);
}

/* ---- failed syncs */

/* Only writing a page back makes it clean, so the old data is then put back underneath it. Unlike
 * fsync(), sync_file_range() does not commit the journal. */
static int forget_file(void *key, const struct disk_file *file)
{
    scope(buffer_fini) struct buffer found = {0};
    scope(file_close) int fd = -1;
    const struct block *blocks;

    if (key_of(file) != *(const uint64_t *)key)
        return 0;
    fd = root_open(file->disk, file->name, O_RDONLY | O_NONBLOCK);
    if (fd < 0)
        return fd == -ENOENT ? 0 : err_new(fd);
    find_unsynced(file, fd, FORGOTTEN_BLOCKS_MAX, &found);
    if (sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE_AND_WAIT) < 0)
        return err_new(-errno);
    blocks = (const void *)found.base;
    for (size_t i = 0; i < found.len / sizeof *blocks; i++) {
        off_t place = place_in_image(fd, blocks[i].at);

        if (place && pwrite(file->image, blocks[i].bytes, BLOCK_BYTES, place) < 0)
            return err_new(-errno);
    }
    return 0;
}

int unsynced_forget(const char *disk, uint64_t key)
{
    return err_up(each_file(disk, forget_file, &key));
}

/* ---- torn writes */

/* The first sector of a file's unsynced data. */
struct tear {
    char *name;
    ino_t inode;
    off_t at;
    uint8_t stored[SECTOR_BYTES], written[SECTOR_BYTES];
};

struct tears {
    const struct buffer *forgotten;
    struct tear all[TORN_FILES_MAX];
    size_t count;
};

static bool may_tear(const struct tears *tears, const struct disk_file *file)
{
    const uint64_t *forgotten = (const void *)tears->forgotten->base;

    for (size_t i = 0; i < tears->forgotten->len / sizeof *forgotten; i++)
        if (forgotten[i] == key_of(file))
            return false;
    return tears->count < TORN_FILES_MAX && file->status->st_size > SECTOR_BYTES &&
           file->status->st_ctime + RECENT_S > time(NULL);
}

static int plan_tear(void *context, const struct disk_file *file)
{
    struct tears *tears = context;
    scope(file_close) int fd =
        may_tear(tears, file) ? root_open(file->disk, file->name, O_RDONLY | O_NONBLOCK) : -1;
    scope(buffer_fini) struct buffer found = {0};
    const struct block *block;
    uint8_t cached[BLOCK_BYTES];
    size_t first = 0, next;
    struct tear *tear;

    if (fd >= 0)
        find_unsynced(file, fd, 2, &found);
    if (found.len == 0)
        return 0;
    block = (const void *)found.base;
    read_padded(fd, block->at, cached, sizeof cached);
    while (first < BLOCK_BYTES - SECTOR_BYTES &&
           memcmp(cached + first, block->bytes + first, SECTOR_BYTES) == 0)
        first += SECTOR_BYTES;
    next = first + SECTOR_BYTES;
    if (found.len == sizeof *block &&
        memcmp(cached + next, block->bytes + next, BLOCK_BYTES - next) == 0)
        return 0;
    tear = &tears->all[tears->count++];
    *tear = (struct tear){.name = mem_string(file->name),
                          .inode = file->status->st_ino,
                          .at = block->at + (off_t)first};
    memcpy(tear->stored, block->bytes + first, SECTOR_BYTES);
    memcpy(tear->written, cached + first, SECTOR_BYTES);
    return 0;
}

/* Return whether the sector was written. It is not if the file's creation, renaming or truncation
 * was lost too. */
static bool apply_tear(const char *disk, const struct tear *tear)
{
    scope(file_close) int fd = root_open(disk, tear->name, O_RDWR | O_NONBLOCK);
    uint8_t recovered[SECTOR_BYTES];
    struct stat status;

    if (fd < 0 || fstat(fd, &status) < 0 || !S_ISREG(status.st_mode) ||
        status.st_ino != tear->inode || status.st_size < tear->at)
        return false;
    read_padded(fd, tear->at, recovered, sizeof recovered);
    return memcmp(recovered, tear->stored, SECTOR_BYTES) == 0 &&
           pwrite(fd, tear->written, SECTOR_BYTES, tear->at) == SECTOR_BYTES && fsync(fd) == 0;
}

/* The sectors are written after the journal's replay. Before it, saving a file's size would also
 * save everybody's unsynced renames. */
static int apply_tears(const char *disk, const struct tears *tears, struct buffer *out_torn)
{
    int r = disk_image_mount(disk);

    if (r < 0)
        return err_up(r);
    for (const struct tear *tear = tears->all; tear < tears->all + tears->count; tear++)
        if (apply_tear(disk, tear))
            buffer_append(out_torn, tear->name, strlen(tear->name) + 1);
    return err_up(disk_image_shut_down(disk, true));
}

int unsynced_cut_power(const char *disk, const struct buffer *forgotten, struct buffer *out_torn)
{
    struct tears tears = {.forgotten = forgotten};
    int planned = each_file(disk, plan_tear, &tears);
    int r = disk_image_shut_down(disk, false);

    if (r == 0 && tears.count > 0)
        r = apply_tears(disk, &tears, out_torn);
    for (size_t i = 0; i < tears.count; i++)
        free(tears.all[i].name);
    return err_up(r < 0 ? r : planned);
}
