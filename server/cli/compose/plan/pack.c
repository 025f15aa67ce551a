#include "server/cli/compose/plan/pack.h"

#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <fts.h>
#include <limits.h>
#include <string.h>

#include "server/base/err.h"
#include "storage/files/file.h"

enum { ENTRY_BYTES = 4096 }; /* What an entry takes on the worker, besides its content. */

static la_ssize_t on_write(struct archive *archive, void *context, const void *base, size_t len)
{
    struct buffer *out = context;

    (void)archive;
    buffer_append(out, base, len);
    return (la_ssize_t)len;
}

static struct archive *open_archive(int format, struct buffer *out)
{
    struct archive *archive = archive_write_new();

    archive_write_set_format(archive, format);
    archive_write_add_filter_gzip(archive);
    archive_write_set_filter_option(archive, "gzip", "timestamp", NULL);
    archive_write_set_bytes_per_block(archive, 0);
    archive_write_open(archive, out, NULL, on_write, NULL);
    return archive;
}

/* `link` is NULL unless this is a symbolic link. */
static int add_entry(struct archive *archive, const char *name, mode_t mode, const char *link,
                     struct bytes content)
{
    struct archive_entry *entry = archive_entry_new();
    bool is_written;

    archive_entry_copy_pathname(entry, name);
    archive_entry_copy_symlink(entry, link);
    archive_entry_set_mode(entry, mode);
    archive_entry_set_size(entry, (la_int64_t)content.len);
    is_written = archive_write_header(archive, entry) >= ARCHIVE_WARN &&
                 archive_write_data(archive, content.base, content.len) >= 0;
    archive_entry_free(entry);
    return is_written ? 0 : err_new(-EIO);
}

int pack_bytes(struct bytes content, struct buffer *out)
{
    struct archive *archive = open_archive(ARCHIVE_FORMAT_RAW, out);
    int r = add_entry(archive, "", S_IFREG, NULL, content);

    archive_write_free(archive);
    return err_up(r);
}

static int add_file(struct archive *archive, const FTSENT *file, const char *name, size_t *total)
{
    scope(buffer_fini) struct buffer content = {0};
    const bool is_link = file->fts_info == FTS_SL;
    char link[PATH_MAX] = "";
    int r = 0;

    if (file->fts_info == FTS_F)
        r = file_read(file->fts_accpath, (size_t)PACK_INPUT_MIB << 20, &content);
    else if (is_link)
        r = readlink(file->fts_accpath, link, sizeof link - 1) < 0 ? err_new(-errno) : 0;
    else if (file->fts_info != FTS_D)
        r = err_new(file->fts_errno ? -file->fts_errno : -ENOTSUP);
    if (r < 0)
        return err_up(r);
    *total += ENTRY_BYTES + content.len;
    return err_up(add_entry(archive, name, file->fts_statp->st_mode, is_link ? link : NULL,
                            (struct bytes){content.base, content.len}));
}

static int compare_names(const FTSENT **a, const FTSENT **b)
{
    return strcmp((*a)->fts_name, (*b)->fts_name);
}

int pack_directory(const char *path, struct buffer *out)
{
    FTS *tree = fts_open((char *[]){(char *)path, NULL}, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR,
                         compare_names);
    struct archive *archive;
    size_t total = 0;
    int r = 0;

    if (!tree)
        return err_new(-errno);
    archive = open_archive(ARCHIVE_FORMAT_TAR_GNUTAR, out);
    for (FTSENT *file; r == 0 && (file = fts_read(tree));) {
        const char *below = file->fts_path + strlen(path);

        if (file->fts_level > 0 && strcmp(file->fts_name, ".git") == 0)
            fts_set(tree, file, FTS_SKIP);
        else if (file->fts_info != FTS_DP)
            r = add_file(archive, file, *below ? below + (*below == '/') : ".", &total);
        if (total > (size_t)PACK_INPUT_MIB << 20 || out->len > (size_t)PACK_OUTPUT_MIB << 20)
            r = err_new(-EFBIG);
    }
    archive_write_free(archive);
    fts_close(tree);
    return err_up(r);
}
