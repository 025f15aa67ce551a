#include "server/worker/logs/log_files.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/limits/ecs.h"
#include "server/base/mem.h"
#include "server/worker/logs/log_file.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum {
    AGES_MAX = 100, /* Maximum rotated files per stream. */
    SCAN_BYTES = 16 << 10,
};

/* One container's stream. */
struct source {
    char *container;
    int fd;                 /* -1 if not open yet. */
    bool is_late;           /* The log appeared after the first read, so `tail` does not apply. */
    struct log_offset from; /* Where to resume; unset if its file is 0. */
};

struct log_files {
    char *path;
    char *container;
    const char *stream;
    int64_t tail;
    bool was_scanned;
    struct source sources[LIMIT_CONTAINERS];
    size_t count;
    size_t next_source; /* Which source to read next. */
};

/* ---- files */

/* age 0 is the newest. */
static int open_age(const struct log_files *files, const struct source *source, unsigned age)
{
    scope(text_free) char *path =
        age ? mem_format("%s/%s.%s.%u.log", files->path, source->container, files->stream, age)
            : mem_format("%s/%s.%s.log", files->path, source->container, files->stream);

    return open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
}

static bool is_same(int one, int other)
{
    struct stat a, b;

    return fstat(one, &a) == 0 && fstat(other, &b) == 0 && a.st_ino == b.st_ino &&
           a.st_dev == b.st_dev;
}

/* Open the next newer file after the one being read, or return -1 if that is the newest. If it was
 * removed, the next is the oldest remaining file. During a rotation, the names go missing one at a
 * time. */
static int open_next(const struct log_files *files, const struct source *source)
{
    int newer = -1;

    for (unsigned age = 0, absent = 0; age <= AGES_MAX && absent < 2; age++) {
        int fd = open_age(files, source, age);

        absent = fd < 0 ? absent + 1 : 0;
        if (fd < 0)
            continue;
        if (is_same(fd, source->fd)) {
            close(fd);
            return newer;
        }
        file_close(newer);
        newer = fd;
    }
    return newer;
}

/* ---- finding the starting point */

/* Seek to the last `*lines` lines. If the file has fewer, seek to its start, subtract its line
 * count from *lines, and return false. */
static bool seek_lines(int fd, bool is_newest, int64_t *lines)
{
    char buffer[SCAN_BYTES];
    off_t end = lseek(fd, 0, SEEK_END), at = end;

    while (at > 0) {
        size_t len = at < SCAN_BYTES ? (size_t)at : SCAN_BYTES;

        at -= (off_t)len;
        if (pread(fd, buffer, len, at) != (ssize_t)len)
            break;
        for (size_t i = len; i-- > 0;) {
            bool ends_file = is_newest && at + (off_t)i + 1 == end;

            if (buffer[i] != '\n' || ends_file)
                continue;
            if (--*lines > 0)
                continue;
            lseek(fd, at + (off_t)i + 1, SEEK_SET);
            return true;
        }
    }
    lseek(fd, 0, SEEK_SET);
    return false;
}

static uint64_t inode_of(int fd)
{
    struct stat st;

    return fstat(fd, &st) == 0 ? st.st_ino : 0;
}

static bool resume_source(const struct log_files *files, struct source *source)
{
    for (unsigned age = 0, absent = 0; age <= AGES_MAX && absent < 2; age++) {
        int fd = open_age(files, source, age);

        absent = fd < 0 ? absent + 1 : 0;
        if (fd < 0)
            continue;
        if (inode_of(fd) == source->from.file) {
            lseek(fd, (off_t)source->from.at, SEEK_SET);
            source->fd = fd;
            return true;
        }
        close(fd);
    }
    return false;
}

static void open_source(const struct log_files *files, struct source *source)
{
    int64_t lines = source->is_late || source->from.file ? -1 : files->tail;

    if (source->from.file && resume_source(files, source))
        return;
    source->fd = open_age(files, source, 0);
    if (source->fd >= 0 && lines == 0) {
        lseek(source->fd, 0, SEEK_END);
        return;
    }
    if (source->fd >= 0 && lines > 0 && seek_lines(source->fd, true, &lines))
        return;
    for (unsigned age = 1; age <= AGES_MAX; age++) {
        int older = open_age(files, source, age);

        if (older < 0)
            return;
        file_close(source->fd);
        source->fd = older;
        if (lines > 0 && seek_lines(older, false, &lines))
            return;
    }
}

/* ---- containers */

static bool is_known(const struct log_files *files, const char *name, size_t len)
{
    for (size_t i = 0; i < files->count; i++)
        if (strlen(files->sources[i].container) == len &&
            memcmp(files->sources[i].container, name, len) == 0)
            return true;
    return false;
}

/* Add a source if `name` is CONTAINER.STREAM.log. Container names have no dots. */
static void add_if_log(struct log_files *files, const char *name)
{
    scope(text_free) char *ending = mem_format(".%s.log", files->stream);
    size_t len = strcspn(name, ".");

    if (strcmp(name + len, ending) != 0 || len == 0 || files->count == LIMIT_CONTAINERS ||
        is_known(files, name, len))
        return;
    if (*files->container &&
        (strlen(files->container) != len || memcmp(files->container, name, len) != 0))
        return;
    files->sources[files->count++] = (struct source){
        .container = mem_format("%.*s", (int)len, name), .fd = -1, .is_late = files->was_scanned};
}

static void scan_directory(struct log_files *files)
{
    scope(directory_close) DIR *stream = opendir(files->path);

    for (const char *entry; (entry = directory_read(stream, NULL));)
        add_if_log(files, entry);
    files->was_scanned = true;
}

/* ---- reading */

static bool read_some(struct source *source, size_t max_bytes, struct buffer *out)
{
    ssize_t n = read(source->fd, buffer_extend(out, max_bytes), max_bytes);

    out->len -= max_bytes - (n > 0 ? (size_t)n : 0);
    return n > 0;
}

static bool read_source(struct log_files *files, struct source *source, size_t max_bytes,
                        struct buffer *out)
{
    if (source->fd < 0)
        open_source(files, source);
    while (source->fd >= 0) {
        int next;

        if (read_some(source, max_bytes, out))
            return true;
        next = open_next(files, source);
        if (next < 0)
            return false;
        if (read_some(source, max_bytes, out)) { /* Written between the read and the rotation. */
            close(next);
            return true;
        }
        close(source->fd);
        source->fd = next;
    }
    return false;
}

static bool read_any_source(struct log_files *files, size_t max_bytes, struct buffer *out,
                            const char **out_container)
{
    for (size_t i = 0; i < files->count; i++) {
        struct source *source = &files->sources[(files->next_source + i) % files->count];

        if (!read_source(files, source, max_bytes, out))
            continue;
        files->next_source = (files->next_source + i) % files->count;
        *out_container = source->container;
        return true;
    }
    return false;
}

bool log_files_read(struct log_files *files, size_t max_bytes, struct buffer *out,
                    const char **out_container)
{
    size_t known = files->count;

    if (read_any_source(files, max_bytes, out, out_container))
        return true;
    scan_directory(files); /* More containers may have started. */
    return files->count > known && read_any_source(files, max_bytes, out, out_container);
}

void log_files_set_path(struct log_files *files, const char *path)
{
    free(files->path);
    files->path = mem_string(path);
}

struct log_offset log_files_offset(const struct log_files *files)
{
    int fd = files->sources[files->next_source].fd;

    return (struct log_offset){inode_of(fd), (uint64_t)lseek(fd, 0, SEEK_CUR)};
}

bool log_files_skip_if_gone(struct log_files *files)
{
    int fd = files->sources[files->next_source].fd;
    struct stat st;

    if (fstat(fd, &st) < 0 || (st.st_nlink > 0 && access(files->path, F_OK) == 0))
        return false;
    lseek(fd, 0, SEEK_END);
    return true;
}

void log_files_resume(struct log_files *files, const char *container, struct log_offset from)
{
    for (size_t i = 0; i < files->count; i++)
        if (strcmp(files->sources[i].container, container) == 0 && from.at <= INT64_MAX)
            files->sources[i].from = from;
}

size_t log_files_count(const struct log_files *files)
{
    return files->count;
}

struct log_files *log_files_new(const struct log_files_config *config)
{
    struct log_files *files = mem_new(struct log_files);

    files->path = mem_string(config->path);
    files->container = mem_format("%.*s", LOG_CONTAINER_CHARS, config->container);
    files->stream = config->errors ? "stderr" : "stdout";
    files->tail = config->tail;
    scan_directory(files);
    return files;
}

void log_files_free(struct log_files *files)
{
    if (!files)
        return;
    for (size_t i = 0; i < files->count; i++) {
        file_close(files->sources[i].fd);
        free(files->sources[i].container);
    }
    free(files->container);
    free(files->path);
    free(files);
}
