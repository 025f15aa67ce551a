#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <limits.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/system/tar.h"
#include "storage/files/file.h"

enum { TAR_BLOCK_BYTES = 1 << 16 };

static la_ssize_t on_block(struct archive *archive, void *context, const void *base, size_t len)
{
    const struct tar_source *source = context;
    int r = source->write ? source->write(source->context, (struct bytes){base, len}) : -ECANCELED;

    if (r < 0)
        archive_set_error(archive, -r, "%s", strerror(-r));
    return r < 0 ? -1 : (la_ssize_t)len;
}

static struct archive *open_writer(const struct tar_source *source)
{
    struct archive *archive = archive_write_new();

    mem_must_have(archive);
    archive_write_set_format_gnutar(archive);
    if (source->compresses) {
        archive_write_add_filter_gzip(archive);
        archive_write_set_filter_option(archive, "gzip", "timestamp", NULL);
    }
    archive_write_set_bytes_per_block(archive, TAR_BLOCK_BYTES);
    archive_write_set_bytes_in_last_block(archive, 1);
    archive_write_open(archive, (void *)source, NULL, on_block, NULL);
    return archive;
}

static char *writer_problem(struct archive *archive)
{
    const char *text = archive_error_string(archive);

    return mem_format("cannot write the archive: %s", text ? text : "unknown error");
}

static char *read_problem(const FTSENT *file, int error)
{
    return mem_format("cannot read %s: %s", file->fts_path, strerror(error));
}

static uid_t limited_id(const struct tar_source *source, uid_t id)
{
    return source->id_max != 0 && id > source->id_max ? 0 : id;
}

static char *write_header(struct archive *archive, const struct tar_source *source,
                          const FTSENT *file)
{
    const struct stat *status = file->fts_statp;
    const char *below = file->fts_level > 0 ? file->fts_path + strlen(source->path) : "";
    scope(text_free) char *name =
        mem_format("%s%s%s", source->name, *below && *below != '/' ? "/" : "", below);
    char link[PATH_MAX] = "";
    struct archive_entry *entry;
    int r;

    if (S_ISLNK(status->st_mode) && readlink(file->fts_accpath, link, sizeof link - 1) < 0)
        return read_problem(file, errno);
    entry = archive_entry_new();
    mem_must_have(entry);
    archive_entry_copy_pathname(entry, name);
    archive_entry_copy_symlink(entry, *link ? link : NULL);
    archive_entry_set_mode(entry, status->st_mode);
    archive_entry_set_uid(entry, limited_id(source, status->st_uid));
    archive_entry_set_gid(entry, limited_id(source, status->st_gid));
    archive_entry_set_mtime(entry, source->omits_times ? 0 : status->st_mtime, 0);
    archive_entry_set_size(entry, S_ISREG(status->st_mode) ? status->st_size : 0);
    r = archive_write_header(archive, entry);
    archive_entry_free(entry);
    return r < ARCHIVE_WARN ? writer_problem(archive) : NULL;
}

/* The name may lead to a device by now, so the file is identified before it is really opened. */
static char *open_content(const struct tar_source *source, const FTSENT *file, int *out)
{
    scope(file_close) int handle = open(file->fts_accpath, O_PATH | O_CLOEXEC);
    scope(text_free) char *checked = NULL;
    struct stat status;

    if (handle < 0 || fstat(handle, &status) < 0)
        return read_problem(file, errno);
    if (!S_ISREG(status.st_mode) || status.st_dev != file->fts_statp->st_dev ||
        status.st_ino != file->fts_statp->st_ino)
        return mem_format("%s was replaced while it was read", file->fts_path);
    checked = mem_format("%s%d", source->own_fds ? "" : "/proc/self/fd/", handle);
    *out = openat(source->own_fds, checked, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    return *out < 0 ? read_problem(file, errno) : NULL;
}

/* A file that grows meanwhile is cut at the size in its header. */
static char *write_content(struct archive *archive, const struct tar_source *source,
                           const FTSENT *file)
{
    scope(file_close) int fd = -1;
    char *problem = open_content(source, file, &fd);
    char block[TAR_BLOCK_BYTES];

    if (problem)
        return problem;
    for (off_t left = file->fts_statp->st_size; left > 0;) {
        const ssize_t len = read(fd, block, sizeof block);

        if (len < 0)
            return read_problem(file, errno);
        if (len == 0)
            return mem_format("%s became shorter while it was read", file->fts_path);
        if (archive_write_data(archive, block, (size_t)len) < 0)
            return writer_problem(archive);
        left -= len;
    }
    return NULL;
}

static char *write_entry(struct archive *archive, const struct tar_source *source, FTS *tree,
                         FTSENT *file)
{
    enum tar_choice choice;
    char *problem;

    if (file->fts_info == FTS_DNR || file->fts_info == FTS_NS || file->fts_info == FTS_ERR)
        return read_problem(file, file->fts_errno);
    if (file->fts_info == FTS_DEFAULT && file->fts_level == 0)
        return mem_format("%s must be a file, a directory or a link", file->fts_path);
    if (file->fts_info == FTS_DP || file->fts_info == FTS_DEFAULT)
        return NULL;
    choice =
        source->choose ? source->choose(source->context, file->fts_path, file->fts_statp) : TAR_ADD;
    if (choice == TAR_STOP)
        return read_problem(file, ECANCELED);
    if (choice != TAR_ADD)
        fts_set(tree, file, FTS_SKIP);
    if (choice == TAR_OMIT)
        return NULL;
    problem = write_header(archive, source, file);
    return problem || file->fts_info != FTS_F ? problem : write_content(archive, source, file);
}

static int compare_entries(const FTSENT **a, const FTSENT **b)
{
    return strcmp((*a)->fts_name, (*b)->fts_name);
}

char *tar_pack(const struct tar_source *source)
{
    FTS *tree = fts_open((char *[]){(char *)source->path, NULL},
                         FTS_PHYSICAL | FTS_NOCHDIR | (source->follows_link ? FTS_COMFOLLOW : 0),
                         compare_entries);
    struct tar_source output = *source;
    struct archive *archive;
    char *problem = NULL;

    if (!tree)
        return mem_format("cannot read %s: %s", source->path, strerror(errno));
    archive = open_writer(&output);
    for (FTSENT *file; !problem && (file = fts_read(tree));)
        problem = write_entry(archive, source, tree, file);
    if (!problem && errno != 0)
        problem = mem_format("cannot read all of %s: %s", source->path, strerror(errno));
    if (!problem && archive_write_close(archive) != ARCHIVE_OK)
        problem = writer_problem(archive);
    /* A padded archive would seem whole. archive_write_fail() prevents that too, but leaks. */
    output.write = NULL;
    archive_write_free(archive);
    fts_close(tree);
    return problem;
}
