#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/system/tar.h"
#include "storage/files/file.h"

enum { TAR_READ_BYTES = 1 << 16 };

struct extraction {
    const struct tar_target *target;
    struct archive *in, *out;
    char *new_top;     /* Replaces the first component of each name; NULL: none. */
    int *file_systems; /* With `syncs`: a descriptor on each one that was written to. */
    size_t file_system_count;
};

char *tar_top_name(const char *path)
{
    scope(text_free) char *copy = mem_string(path);
    const char *name = basename(copy);

    return mem_string(text_equals(name, "/") || text_equals(name, "..") ? "." : name);
}

static char *extraction_problem(struct archive *archive, const char *name)
{
    const char *text = archive_error_string(archive);
    const int error = archive_errno(archive);

    return mem_format("%s: %s", name,
                      error > 0 && error != EILSEQ ? strerror(error)
                      : text                       ? text
                                                   : "the archive is invalid");
}

/* Remember the file system of a directory that gets entries. */
static void note_file_system(struct extraction *extraction, const char *dir)
{
    struct stat status, known;
    int fd;

    if (!extraction->target->syncs || stat(dir, &status) < 0)
        return;
    for (size_t i = 0; i < extraction->file_system_count; i++)
        if (fstat(extraction->file_systems[i], &known) == 0 && known.st_dev == status.st_dev)
            return;
    fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    extraction->file_systems =
        mem_resize(extraction->file_systems, extraction->file_system_count + 1, sizeof fd);
    extraction->file_systems[extraction->file_system_count++] = fd;
}

/* Closes the descriptors. Returns 0, or the errno of a sync that has failed. */
static int sync_file_systems(struct extraction *extraction)
{
    int error = 0;

    for (size_t i = 0; i < extraction->file_system_count; i++) {
        if (syncfs(extraction->file_systems[i]) < 0)
            error = errno;
        file_close(extraction->file_systems[i]);
    }
    free(extraction->file_systems);
    return error;
}

/* Change to the directory that gets the entries. */
static char *enter_destination(struct extraction *extraction, struct archive_entry *top)
{
    const char *path = extraction->target->destination;
    scope(text_free) char *resolved = realpath(path, NULL), *parent = NULL;
    const bool is_directory = archive_entry_filetype(top) == AE_IFDIR;

    if (chdir(path) == 0)
        return NULL;
    if ((errno != ENOENT && errno != ENOTDIR) || extraction->target->needs_directory ||
        (text_ends_with(path, "/") && !is_directory))
        return mem_format("%s: %s", path, strerror(errno));
    parent = mem_string(resolved ? resolved : path);
    extraction->new_top = tar_top_name(parent);
    return chdir(dirname(parent)) < 0 ? mem_format("%s: %s", path, strerror(errno)) : NULL;
}

static char *extract_content(struct extraction *extraction, struct archive_entry *entry,
                             const char *name)
{
    struct archive *failed = NULL;
    const void *block;
    la_int64_t offset;
    size_t len;
    int r = ARCHIVE_OK;

    if (archive_write_header(extraction->out, entry) < ARCHIVE_OK)
        return extraction_problem(extraction->out, name);
    while (!failed &&
           (r = archive_read_data_block(extraction->in, &block, &len, &offset)) == ARCHIVE_OK)
        if (archive_write_data_block(extraction->out, block, len, offset) < ARCHIVE_OK)
            failed = extraction->out;
    if (!failed && r != ARCHIVE_EOF)
        failed = extraction->in;
    if (failed) {
        char *problem = extraction_problem(failed, name);

        archive_write_fail(extraction->out);
        return problem;
    }
    return archive_write_finish_entry(extraction->out) < ARCHIVE_OK
               ? extraction_problem(extraction->out, name)
               : NULL;
}

/* libarchive would leave a file that it could not complete, so that gets its name only afterwards.
 */
static char *extract_file(struct extraction *extraction, struct archive_entry *entry,
                          const char *name)
{
    const char *slash = strrchr(name, '/');
    scope(text_free) char *partial =
        mem_format("%.*s.cais-copy-%d", slash ? (int)(slash + 1 - name) : 0, name, (int)getpid());
    char *problem;

    archive_entry_copy_pathname(entry, partial);
    problem = extract_content(extraction, entry, name);
    if (!problem && rename(partial, name) < 0)
        problem = mem_format("%s: %s", name, strerror(errno));
    if (problem)
        unlink(partial);
    return problem;
}

static bool is_requested(const struct tar_target *target, const char *stored)
{
    return !target->top_name || (text_starts_with(stored, target->top_name) &&
                                 strchrnul(stored, '/') == stored + strlen(target->top_name));
}

/* The caller frees the result. */
static char *local_name(const struct extraction *extraction, const char *stored)
{
    return stored && extraction->new_top
               ? mem_format("%s%s", extraction->new_top, strchrnul(stored, '/'))
               : mem_string(stored);
}

static bool is_copyable(mode_t mode)
{
    return S_ISREG(mode) || S_ISDIR(mode) || S_ISLNK(mode);
}

static char *extract_one(struct extraction *extraction, struct archive_entry *entry)
{
    const char *stored = archive_entry_pathname(entry) ? archive_entry_pathname(entry) : "";
    const mode_t type = archive_entry_filetype(entry);
    const char *linked = archive_entry_hardlink(entry);
    scope(text_free) char *name = local_name(extraction, stored);
    scope(text_free) char *linked_name = local_name(extraction, linked);
    struct stat old;
    bool exists;

    if (!is_requested(extraction->target, stored) ||
        (linked && !is_requested(extraction->target, linked)))
        return mem_format("the archive names a file outside %s", extraction->target->top_name);
    if (text_ends_with(name, "/"))
        name[strlen(name) - 1] = '\0';
    if (text_equals(name, ".")) /* The destination keeps its owner and mode. */
        return NULL;
    if (!is_copyable(type) && !linked)
        return mem_format("%s must be a file, a directory or a link", name);
    exists = lstat(name, &old) == 0;
    if (exists && S_ISDIR(old.st_mode) != S_ISDIR(type))
        return mem_format("%s exists, and is %sa directory", name, S_ISDIR(type) ? "not " : "");
    if (exists && !is_copyable(old.st_mode))
        return mem_format("%s is a device, a pipe or a socket, which a copy does not replace",
                          name);
    if (exists && S_ISDIR(type)) /* It may be a mount point. */
        note_file_system(extraction, name);
    archive_entry_copy_pathname(entry, name);
    if (linked_name)
        archive_entry_copy_hardlink(entry, linked_name);
    if (!extraction->target->keeps_owners)
        archive_entry_set_perm(entry, archive_entry_perm(entry) & ~(mode_t)(S_ISUID | S_ISGID));
    return (S_ISREG(type) && !linked ? extract_file : extract_content)(extraction, entry, name);
}

static char *extract_entries(struct extraction *extraction)
{
    char *problem = NULL;

    for (bool is_first = true; !problem; is_first = false) {
        struct archive_entry *entry;
        const int r = archive_read_next_header(extraction->in, &entry);

        if (r == ARCHIVE_EOF)
            break;
        if (r < ARCHIVE_WARN) /* A warning: the name is not valid in this locale. */
            return extraction_problem(extraction->in, "cannot read the archive");
        if (is_first)
            problem = enter_destination(extraction, entry);
        if (is_first && !problem)
            note_file_system(extraction, ".");
        if (!problem)
            problem = extract_one(extraction, entry);
    }
    if (!problem && archive_write_close(extraction->out) != ARCHIVE_OK)
        problem = extraction_problem(extraction->out, extraction->target->destination);
    return problem;
}

char *tar_unpack(const struct tar_target *target)
{
    struct extraction extraction = {
        .target = target, .in = archive_read_new(), .out = archive_write_disk_new()};
    char *problem;
    int error;

    mem_must_have(extraction.in);
    mem_must_have(extraction.out);
    archive_read_support_format_tar(extraction.in);
    archive_read_support_filter_gzip(extraction.in);
    archive_write_disk_set_options(
        extraction.out, ARCHIVE_EXTRACT_PERM | ARCHIVE_EXTRACT_TIME | ARCHIVE_EXTRACT_SAFE_WRITES |
                            ARCHIVE_EXTRACT_SECURE_SYMLINKS | ARCHIVE_EXTRACT_SECURE_NODOTDOT |
                            ARCHIVE_EXTRACT_SECURE_NOABSOLUTEPATHS |
                            (target->keeps_owners ? ARCHIVE_EXTRACT_OWNER : 0));
    problem = archive_read_open_fd(extraction.in, target->fd, TAR_READ_BYTES) == ARCHIVE_OK
                  ? extract_entries(&extraction)
                  : extraction_problem(extraction.in, "cannot read the archive");
    archive_read_free(extraction.in);
    archive_write_free(extraction.out);
    free(extraction.new_top);
    error = sync_file_systems(&extraction);
    if (error && !problem)
        problem = mem_format("%s: %s", target->destination, strerror(error));
    return problem;
}
