#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text.h"
#include "server/system/tar.h"

enum { TAR_READ_BYTES = 1 << 16 };

struct extraction {
    const struct tar_target *target;
    struct archive *in, *out;
    char *new_top; /* Replaces the first component of each name; NULL: none. */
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

/* libarchive would complete a short file with zeros, and then give it its name. */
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

static char *extract_one(struct extraction *extraction, struct archive_entry *entry)
{
    const char *stored = archive_entry_pathname(entry) ? archive_entry_pathname(entry) : "";
    const mode_t type = archive_entry_filetype(entry);
    const char *linked = archive_entry_hardlink(entry);
    scope(text_free) char *name = local_name(extraction, stored);
    scope(text_free) char *linked_name = local_name(extraction, linked);
    struct stat old;

    if (!is_requested(extraction->target, stored) ||
        (linked && !is_requested(extraction->target, linked)))
        return mem_format("the archive names a file outside %s", extraction->target->top_name);
    if (text_ends_with(name, "/"))
        name[strlen(name) - 1] = '\0';
    if (text_equals(name, ".")) /* The destination keeps its owner and mode. */
        return NULL;
    if (!S_ISREG(type) && !S_ISDIR(type) && !S_ISLNK(type) && !linked)
        return mem_format("%s must be a file, a directory or a link", name);
    if (lstat(name, &old) == 0 && S_ISDIR(old.st_mode) != S_ISDIR(type))
        return mem_format("%s exists, and is %sa directory", name, S_ISDIR(type) ? "not " : "");
    archive_entry_copy_pathname(entry, name);
    if (linked_name)
        archive_entry_copy_hardlink(entry, linked_name);
    if (!extraction->target->keeps_owners)
        archive_entry_set_perm(entry, archive_entry_perm(entry) & ~(mode_t)(S_ISUID | S_ISGID));
    return extract_content(extraction, entry, name);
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
        if (!problem)
            problem = extract_one(extraction, entry);
    }
    if (!problem && archive_write_close(extraction->out) != ARCHIVE_OK)
        problem = extraction_problem(extraction->out, extraction->target->destination);
    return problem;
}

char *tar_unpack(const struct tar_target *target)
{
    struct extraction extraction = {target, archive_read_new(), archive_write_disk_new(), NULL};
    char *problem;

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
    return problem;
}
