#include "server/manager/features/audit/audit_files.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/manager/features/audit/audit_lines.h"
#include "server/system/log.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum {
    /* Number of files before the oldest is removed, unless that would exceed FILE_BYTES_MAX. */
    FILES = 8,
    FILE_BYTES_MAX = 8 << 20, /* Each file is read into memory whole. */
};

char *audit_file_path(const struct audit_files *files, uint64_t number)
{
    return mem_format("%s/events-%06" PRIu64 ".jsonl", files->dir, number);
}

/* ---- existing files */

static int compare(const void *a, const void *b)
{
    const struct audit_file *first = a, *second = b;

    return (first->number > second->number) - (first->number < second->number);
}

static struct audit_file *add_file(struct audit_files *files, uint64_t number, uint64_t bytes)
{
    files->items = mem_resize(files->items, files->count + 1, sizeof *files->items);
    files->items[files->count] = (struct audit_file){
        .number = number, .bytes = bytes, .plain_bytes = bytes, .newest_ms = UINT64_MAX};
    return &files->items[files->count++];
}

static void add_if_audit_file(struct audit_files *files, const char *name)
{
    scope(text_free) char *path = NULL;
    uint64_t number;
    struct stat info;

    if (sscanf(name, "events-%" SCNu64 ".jsonl", &number) != 1 || number >= UINT64_MAX / 2)
        return;
    path = audit_file_path(files, number);
    if (strcmp(strrchr(path, '/') + 1, name) == 0 && stat(path, &info) == 0)
        add_file(files, number, (uint64_t)info.st_size);
}

static int find_files(struct audit_files *files)
{
    scope(directory_close) DIR *dir = opendir(files->dir);
    int r = dir ? 0 : err_new(-errno);

    for (const char *entry; (entry = directory_read(dir, &r));)
        add_if_audit_file(files, entry);
    if (files->count > 0)
        qsort(files->items, files->count, sizeof *files->items, compare);
    return err_up(r);
}

static int read_plain(const struct audit_files *files, const char *path, struct buffer *out)
{
    scope(buffer_fini) struct buffer stored = {0};
    int r = file_read(path, SIZE_MAX, &stored);

    if (r == 0)
        audit_lines_open(files->keys.keyring, &(struct bytes){stored.base, stored.len}, SIZE_MAX,
                         out);
    return err_up(r);
}

static int convert_file(struct audit_files *files, struct audit_file *file, const char *path)
{
    scope(buffer_fini) struct buffer plain = {0}, sealed = {0};
    const struct buffer *converted = files->keys.encrypts ? &sealed : &plain;
    int r = read_plain(files, path, &plain);

    if (r < 0)
        return err_up(r);
    if (files->keys.encrypts)
        audit_lines_seal(files->keys.keyring, buffer_bytes(&plain), &sealed);
    r = file_replace(path, buffer_bytes(converted), 0600, FILE_FSYNC);
    if (r < 0)
        return err_up(r);
    file->bytes = converted->len;
    file->plain_bytes = plain.len;
    files->were_converted = true;
    return 0;
}

/* Only the last file is read, because the others were full. */
static uint64_t measure_sealed(const struct audit_files *files, const struct audit_file *file,
                               const char *path)
{
    scope(buffer_fini) struct buffer plain = {0};
    const bool is_last = file == &files->items[files->count - 1];

    if (is_last && read_plain(files, path, &plain) == 0)
        return MAX(file->bytes, plain.len);
    return MAX(file->bytes, files->file_bytes);
}

/* A file that cannot be converted stays readable, and is tried again at the next start. */
static void adopt_file(struct audit_files *files, struct audit_file *file)
{
    scope(text_free) char *path = audit_file_path(files, file->number);
    char first;
    int r;

    if (file_read_into(path, &first, 1) != 1)
        return;
    if (first == AUDIT_SEALED_MARK)
        file->plain_bytes = measure_sealed(files, file, path);
    r = (first == AUDIT_SEALED_MARK) != files->keys.encrypts ? convert_file(files, file, path) : 0;
    if (r < 0)
        log_warning("disk.file_unconverted file=\"%s\" error=\"%s\"", path, strerror(-r));
}

int audit_files_open(const char *dir, uint64_t max_bytes, struct file_keys keys,
                     struct audit_files *out)
{
    int r;

    *out = (struct audit_files){.dir = mem_string(dir),
                                .max_bytes = max_bytes,
                                .file_bytes = max_bytes / FILES < FILE_BYTES_MAX ? max_bytes / FILES
                                                                                 : FILE_BYTES_MAX,
                                .fd = -1,
                                .keys = keys};
    r = mkdir(out->dir, 0700) < 0 && errno != EEXIST ? err_new(-errno) : find_files(out);
    if (r == 0 && keys.encrypts && !keys.keyring)
        r = err_new(-ENOKEY);
    for (size_t i = 0; r == 0 && keys.keyring && i < out->count; i++)
        adopt_file(out, &out->items[i]);
    if (r < 0)
        audit_files_close(out);
    return err_up(r);
}

void audit_files_close(struct audit_files *files)
{
    if (files->fd >= 0)
        close(files->fd);
    free(files->dir);
    free(files->items);
    *files = (struct audit_files){.fd = -1};
}

/* ---- writing */

static uint64_t all_bytes(const struct audit_files *files)
{
    uint64_t bytes = 0;

    for (size_t i = 0; i < files->count; i++)
        bytes += files->items[i].plain_bytes;
    return bytes;
}

/* Remove old files until there is space for a new full-size one. */
static void remove_oldest(struct audit_files *files)
{
    while (files->items && files->count > 0 &&
           all_bytes(files) + files->file_bytes > files->max_bytes) {
        scope(text_free) char *path = audit_file_path(files, files->items[0].number);

        unlink(path);
        files->count--;
        memmove(files->items, files->items + 1, files->count * sizeof *files->items);
    }
}

static int open_file(struct audit_files *files, uint64_t number)
{
    scope(text_free) char *path = audit_file_path(files, number);

    files->fd = open(path, O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    files->allocated = 0;
    return files->fd < 0 ? err_new(-errno) : 0;
}

/* Reopen the last file of an earlier process, whose last line may be truncated. */
static int reopen_last(struct audit_files *files, struct audit_file *last)
{
    char end = '\n';
    int r = open_file(files, last->number);

    if (r < 0)
        return err_up(r);
    if (last->bytes > 0 && pread(files->fd, &end, 1, (off_t)last->bytes - 1) == 1 && end != '\n' &&
        write(files->fd, "\n", 1) == 1)
        last->bytes++;
    return 0;
}

/* Keep space for the next records, so that a task that fills the disk does not end the trail. If
 * there is no space, the write that follows may still fit. */
static void allocate_ahead(struct audit_files *files, uint64_t end)
{
    const uint64_t min_ahead = files->file_bytes / 4, size = end + 2 * min_ahead;

    if (end + min_ahead > files->allocated &&
        fallocate(files->fd, FALLOC_FL_KEEP_SIZE, 0, (off_t)size) == 0)
        files->allocated = size;
}

static void release_ahead(const struct audit_files *files, const struct audit_file *file)
{
    scope(text_free) char *path = audit_file_path(files, file->number);

    (void)!truncate(path, (off_t)file->bytes);
}

/* `last` is the current file, or NULL. */
static int start_file(struct audit_files *files, const struct audit_file *last)
{
    uint64_t number = last ? last->number + 1 : 1;
    int r;

    if (files->fd >= 0) {
        (void)fdatasync(files->fd); /* This is the last chance to sync it. */
        close(files->fd);
        files->fd = -1;
    }
    if (last)
        release_ahead(files, last);
    remove_oldest(files);
    r = open_file(files, number);
    if (r == 0)
        r = directory_sync(files->dir); /* The name must be as durable as the records. */
    if (r < 0)
        return err_up(r);
    *add_file(files, number, 0) = (struct audit_file){.number = number, .oldest_ms = UINT64_MAX};
    return 0;
}

/* Records that are written to a deleted file would be lost without an error. */
static bool is_deleted(int fd)
{
    struct stat st;

    return fd >= 0 && fstat(fd, &st) == 0 && st.st_nlink == 0;
}

int audit_files_append(struct audit_files *files, struct bytes lines, uint64_t oldest_ms,
                       uint64_t newest_ms)
{
    struct audit_file *last = files->count > 0 ? &files->items[files->count - 1] : NULL;
    const size_t plain_bytes = lines.len;
    scope(buffer_fini) struct buffer sealed = {0};
    int r = 0;

    if (files->keys.encrypts) {
        audit_lines_seal(files->keys.keyring, lines, &sealed);
        lines = buffer_bytes(&sealed);
    }
    if (!last || last->plain_bytes + plain_bytes > files->file_bytes || is_deleted(files->fd))
        r = start_file(files, last);
    else if (files->fd < 0)
        r = reopen_last(files, last);
    if (r < 0)
        return err_up(r);
    last = &files->items[files->count - 1];
    allocate_ahead(files, last->bytes + lines.len);
    r = file_write_all(files->fd, lines);
    if (r < 0) {
        (void)!ftruncate(files->fd, (off_t)last->bytes); /* If this fails, one line is corrupt. */
        files->allocated = 0;
        return err_up(r);
    }
    last->bytes += lines.len;
    last->plain_bytes += plain_bytes;
    last->oldest_ms = oldest_ms < last->oldest_ms ? oldest_ms : last->oldest_ms;
    last->newest_ms = newest_ms > last->newest_ms ? newest_ms : last->newest_ms;
    return 0;
}
