#include "server/worker/images/image_layer.h"

#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <openssl/evp.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/worker/images/image_paths.h"
#include "server/worker/images/image_whiteout.h"
#include "server/worker/images/image_xattrs.h"
#include "server/worker/runtime/tree.h"

enum {
    BLOCK_BYTES = 128 << 10,
    DIRECTORY_MODE = 0755, /* For directories that have no entry in the layer. */
    ENTRY_BYTES = 1024,    /* Charged for each file, to limit the number of files. */
};

struct layer {
    const struct image_layer *from;
    EVP_MD_CTX *hash;
    uint8_t *block;
    struct archive *in;
    struct archive *out;
    bool drained; /* All bytes were read. */
    bool ended;   /* The archive lacks its final zeros. */
    struct image_paths own_paths;
    struct image_layer_report *report;
};

/* Set the report's error message. Takes ownership of `message`. */
static int refuse(struct layer *layer, char *message)
{
    snprintf(layer->report->problem, sizeof layer->report->problem, "%s", message);
    free(message);
    return IMAGE_LAYER_REFUSED;
}

/* Return the archive's error message. libarchive's own does not always mention a full disk. */
static const char *error_of(struct archive *archive)
{
    int error = archive_errno(archive);

    return error == ENOSPC || error == EDQUOT ? strerror(ENOSPC) : archive_error_string(archive);
}

void image_sum_add_id(struct image_sum *sum, uint32_t id)
{
    for (size_t i = 0; i < sum->high_id_count; i++)
        if (sum->high_ids[i] == id)
            return;
    if (id >= ID_RANGE_SIZE && id != UINT32_MAX && sum->high_id_count < ID_RANGE_SPARE)
        sum->high_ids[sum->high_id_count++] = id;
}

/* ---- reading and hashing the archive */

static la_ssize_t read_block(struct archive *in, void *context, const void **out)
{
    struct layer *layer = context;
    ssize_t n;

    do
        n = read(layer->from->fd, layer->block, BLOCK_BYTES);
    while (n < 0 && errno == EINTR);
    if (n < 0)
        archive_set_error(in, errno, "read: %s", strerror(errno));
    else
        must_do(EVP_DigestUpdate(layer->hash, layer->block, (size_t)n) == 1);
    layer->drained = n == 0;
    *out = layer->block;
    return n;
}

/* Read whatever follows the end of the archive, and verify the hash. */
static bool matches_digest(struct layer *layer, const char *hex)
{
    char found[2 * EVP_MAX_MD_SIZE + 1];
    uint8_t digest[EVP_MAX_MD_SIZE];
    const void *unused;
    unsigned len;

    while (read_block(layer->in, layer, &unused) > 0)
        ;
    must_do(EVP_DigestFinal_ex(layer->hash, digest, &len) == 1);
    return strcmp(hex_put(digest, len, found), hex) == 0;
}

/* ---- parent directories */

static int create_directory(const char *path)
{
    struct stat st;
    int r;

    if (mkdir(path, DIRECTORY_MODE) == 0)
        return 0;
    if (errno != EEXIST || lstat(path, &st) < 0)
        return -errno;
    if (S_ISDIR(st.st_mode))
        return 0;
    r = tree_remove(path);
    return r < 0 ? r : mkdir(path, DIRECTORY_MODE) < 0 ? -errno : 0;
}

/* Create the parent directories of a path. Files and links of lower layers in their place are
 * removed. */
static int create_parents(const struct layer *layer, const char *path)
{
    char part[PATH_MAX];
    int r = 0;

    for (const char *at = strchr(path, '/'); at && r == 0; at = strchr(at + 1, '/')) {
        snprintf(part, sizeof part, "%.*s", (int)(at - path), path);
        if (!image_paths_contain(&layer->own_paths, part))
            r = create_directory(part);
    }
    return r;
}

/* ---- whiteouts */

static int apply_whiteout(struct layer *layer, const char *path)
{
    enum image_whiteout kind = image_whiteout_of(path);
    int r = 0;

    if (kind == IMAGE_WHITEOUT_INVALID)
        return refuse(layer, mem_format("%s is an invalid whiteout", path));
    if (!layer->from->marks && kind != IMAGE_WHITEOUT_OTHER)
        r = image_whiteout_remove(path, &layer->own_paths);
    return r < 0 ? refuse(layer, mem_format("%s: %s", path, strerror(-r))) : 0;
}

struct finish {
    const struct layer *layer;
    int r;
};

static void finish_path(void *context, const char *path, bool implied)
{
    enum image_whiteout kind = image_whiteout_of(path);
    struct finish *finish = context;
    FILE *marks = finish->layer->from->marks;

    if (implied)
        image_marks_add(marks, IMAGE_MARK_IMPLIED, path);
    if (finish->r == 0 && (kind == IMAGE_WHITEOUT_NAME || kind == IMAGE_WHITEOUT_ALL))
        finish->r = image_whiteout_convert(path, marks);
}

/* After a single layer has been unpacked, write its marks and convert its whiteouts. */
static int finish_marks(const struct layer *layer)
{
    struct finish finish = {.layer = layer};

    if (!layer->from->marks)
        return 0;
    image_paths_each(&layer->own_paths, finish_path, &finish);
    if (finish.r < 0 || fflush(layer->from->marks) != 0 || ferror(layer->from->marks))
        return IMAGE_LAYER_NEEDS_LOWER;
    return 0;
}

/* ---- files */

/* Keep only file capabilities: other extended attributes could be interpreted by overlayfs. */
static void filter_attributes(struct archive_entry *entry)
{
    static const char wanted[] = "security.capability";
    scope(text_free) char *copy = NULL;
    const void *value;
    const char *name;
    size_t size, len = 0;

    archive_entry_xattr_reset(entry);
    while (archive_entry_xattr_next(entry, &name, &value, &size) == ARCHIVE_OK)
        if (name && !strcmp(name, wanted) && !copy) {
            copy = mem_copy(value, size);
            len = size;
        }
    archive_entry_xattr_clear(entry);
    if (copy)
        archive_entry_xattr_add_entry(entry, wanted, copy, len);
}

/* Remove what is at the path, unless both that and the entry are directories. */
static int remove_existing(const struct archive_entry *entry, const char *path)
{
    struct stat st;

    if (lstat(path, &st) < 0)
        return errno == ENOENT || errno == ENOTDIR ? 0 : -errno;
    if (S_ISDIR(st.st_mode) && archive_entry_filetype((struct archive_entry *)entry) == AE_IFDIR)
        return 0;
    return tree_remove(path);
}

char *image_layer_too_large(uint64_t limit)
{
    return mem_format("its unpacked size exceeds the %llu MiB that this worker allows",
                      (unsigned long long)limit >> 20);
}

static int add_bytes(struct layer *layer, uint64_t bytes)
{
    layer->report->sum.bytes += bytes;
    if (layer->report->sum.bytes <= layer->from->limit)
        return 0;
    return refuse(layer, image_layer_too_large(layer->from->limit));
}

/* Return whether the archive ends with its last file's content. Some programs omit the trailing
 * zeros; Docker accepts that, but libarchive reports an error. */
static bool lacks_padding(struct layer *layer, const struct archive_entry *entry, int64_t written)
{
    layer->ended = layer->drained && written == archive_entry_size((struct archive_entry *)entry);
    return layer->ended;
}

static int write_content(struct layer *layer, const struct archive_entry *entry, const char *path)
{
    int64_t written = 0;

    for (;;) {
        const void *block;
        la_int64_t offset;
        size_t size;
        int r = archive_read_data_block(layer->in, &block, &size, &offset);

        if (r == ARCHIVE_EOF || (r < ARCHIVE_WARN && lacks_padding(layer, entry, written)))
            return 0;
        if (r < ARCHIVE_WARN)
            return refuse(layer, mem_format("%s: %s", path, error_of(layer->in)));
        if (add_bytes(layer, size) != 0)
            return IMAGE_LAYER_REFUSED;
        if (archive_write_data_block(layer->out, block, size, offset) < ARCHIVE_OK)
            return refuse(layer, mem_format("%s: %s", path, error_of(layer->out)));
        written = offset + (int64_t)size;
    }
}

static int write_file(struct layer *layer, struct archive_entry *entry, const char *path)
{
    int r = remove_existing(entry, path);

    if (r < 0)
        return refuse(layer, mem_format("%s: %s", path, strerror(-r)));
    filter_attributes(entry);
    image_sum_add_id(&layer->report->sum, (uint32_t)archive_entry_uid(entry));
    image_sum_add_id(&layer->report->sum, (uint32_t)archive_entry_gid(entry));
    if (archive_write_header(layer->out, entry) < ARCHIVE_OK)
        return layer->from->marks ? IMAGE_LAYER_NEEDS_LOWER
                                  : refuse(layer, mem_format("%s: %s", path, error_of(layer->out)));
    r = archive_entry_size_is_set(entry) && archive_entry_size(entry) > 0
            ? write_content(layer, entry, path)
            : 0;
    if (r == 0 && archive_write_finish_entry(layer->out) < ARCHIVE_OK)
        r = refuse(layer, mem_format("%s: %s", path, error_of(layer->out)));
    return r;
}

/* Devices are skipped: a container has its own /dev, and this worker needs no others. */
static bool is_device(struct archive_entry *entry)
{
    return archive_entry_filetype(entry) == AE_IFCHR || archive_entry_filetype(entry) == AE_IFBLK;
}

static int apply_entry(struct layer *layer, struct archive_entry *entry)
{
    const char *given = archive_entry_pathname(entry), *link = archive_entry_hardlink(entry);
    char path[PATH_MAX], target[PATH_MAX];
    int r;

    if (!given || !image_path_clean(given, path) || (link && !image_path_clean(link, target)))
        return refuse(layer, mem_format("the path \"%.300s\" escapes the layer or is too long",
                                        given ? given : ""));
    if (add_bytes(layer, ENTRY_BYTES) != 0)
        return IMAGE_LAYER_REFUSED;
    if (is_device(entry))
        return 0;
    r = create_parents(layer, path);
    if (r < 0)
        return refuse(layer, mem_format("%s: %s", path, strerror(-r)));
    if (!image_paths_add(&layer->own_paths, path, false))
        return refuse(layer, mem_format("a layer has more files than this worker can track"));
    if (image_whiteout_of(path) != IMAGE_WHITEOUT_NONE)
        return apply_whiteout(layer, path);
    archive_entry_copy_pathname(entry, *path ? path : ".");
    if (link)
        archive_entry_copy_hardlink(entry, target);
    return write_file(layer, entry, *path ? path : ".");
}

static int apply_entries(struct layer *layer)
{
    struct archive_entry *entry;
    int r = 0;

    while (r == 0 && !layer->ended) {
        int found = archive_read_next_header(layer->in, &entry);

        if (found == ARCHIVE_EOF)
            break;
        if (found < ARCHIVE_WARN)
            return refuse(layer, mem_format("invalid archive: %s", error_of(layer->in)));
        r = apply_entry(layer, entry);
    }
    if (r == 0)
        r = finish_marks(layer);
    if (r == 0 && archive_write_close(layer->out) < ARCHIVE_OK)
        return refuse(layer, mem_format("%s", error_of(layer->out)));
    return r;
}

/* ---- the whole layer */

static void open_archives(struct layer *layer)
{
    layer->in = archive_read_new();
    layer->out = archive_write_disk_new();
    mem_must_have(layer->in);
    mem_must_have(layer->out);
    archive_read_support_filter_gzip(layer->in);
    archive_read_support_filter_zstd(layer->in);
    archive_read_support_format_tar(layer->in);
    archive_read_support_format_empty(layer->in);
    archive_write_disk_set_options(layer->out, ARCHIVE_EXTRACT_OWNER | ARCHIVE_EXTRACT_PERM |
                                                   ARCHIVE_EXTRACT_TIME | ARCHIVE_EXTRACT_XATTR);
}

int image_layer_apply(const struct image_layer *from, struct image_layer_report *report)
{
    struct layer layer = {.from = from,
                          .hash = EVP_MD_CTX_new(),
                          .block = mem_zeroed(1, BLOCK_BYTES),
                          .report = report};
    int r;

    mem_must_have(layer.hash);
    must_do(EVP_DigestInit_ex(layer.hash, EVP_sha256(), NULL) == 1);
    open_archives(&layer);
    r = archive_read_open(layer.in, &layer, NULL, read_block, NULL) < ARCHIVE_WARN
            ? refuse(&layer, mem_format("invalid archive: %s", error_of(layer.in)))
            : apply_entries(&layer);
    if (!matches_digest(&layer, from->hex)) /* Corruption explains any other error. */
        r = IMAGE_LAYER_DAMAGED;
    archive_read_free(layer.in);
    archive_write_free(layer.out);
    image_paths_fini(&layer.own_paths);
    EVP_MD_CTX_free(layer.hash);
    free(layer.block);
    return r;
}
