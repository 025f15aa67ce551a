#include "server/worker/logs/log_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "storage/files/file.h"

enum {
    NAME_BYTES = PATH_MAX,
    /* If the clock is set back by less than this, marks wait for it to catch up, so that lines stay
     * in order. */
    SET_BACK_MS = 60000,
};

static void name_of(const struct log_file *file, uint32_t age, char out[NAME_BYTES])
{
    if (age)
        snprintf(out, NAME_BYTES, "%s.%u.log", file->name, age);
    else
        snprintf(out, NAME_BYTES, "%s.log", file->name);
}

/* ---- marks */

static void close_marks(struct log_file *file)
{
    file_close(file->marks);
    file->marks = -1;
    file->marks_size = 0;
}

static void open_marks(struct log_file *file)
{
    scope(text_free) char *path = NULL;
    struct stat st;

    if (file->marks >= 0 || fstat(file->fd, &st) < 0)
        return;
    path = log_marks_path(file->name, st.st_ino);
    file->marks = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0640);
}

void log_file_enable_marks(struct log_file *file, uint64_t (*now_ms)(void))
{
    file->now_ms = now_ms;
    open_marks(file);
}

/* Remove the oldest file before its marks: readers assume that an existing file without marks never
 * had any. */
static void remove_oldest(const struct log_file *file)
{
    scope(text_free) char *marks = NULL;
    char name[NAME_BYTES];
    struct stat st;

    name_of(file, file->max_files - 1, name);
    if (stat(name, &st) < 0 || unlink(name) < 0 || !file->now_ms)
        return;
    marks = log_marks_path(file->name, st.st_ino);
    unlink(marks);
}

/* Give the next bytes the current time, writing a mark if necessary. Return false if the mark
 * cannot be written. */
static bool mark(struct log_file *file)
{
    struct log_mark next = {file->size, file->position, file->lines, file->now_ms()};
    bool is_due = next.time_ms >= file->marked_ms + LOG_MARK_MS ||
                  next.time_ms + SET_BACK_MS < file->marked_ms;

    if (!is_due && file->marks_size > 0)
        return true;
    if (!is_due)
        next.time_ms = file->marked_ms;
    open_marks(file);
    if (file->marks < 0 ||
        pwrite(file->marks, &next, sizeof next, (off_t)file->marks_size) != (ssize_t)sizeof next)
        return false;
    file->marks_size += sizeof next;
    file->marked_ms = next.time_ms;
    return true;
}

/* ---- files */

static void open_newest(struct log_file *file)
{
    char name[NAME_BYTES];
    struct stat st;

    name_of(file, 0, name);
    file->fd = open(name, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NOFOLLOW, 0640);
    file->size = file->fd >= 0 && fstat(file->fd, &st) == 0 ? (uint64_t)st.st_size : 0;
    if (file->now_ms)
        open_marks(file);
}

void log_file_open(struct log_file *file, const char *name, uint64_t max_bytes, uint32_t max_files)
{
    *file = (struct log_file){.name = mem_string(name),
                              .max_bytes = max_bytes,
                              .max_files = max_files,
                              .fd = -1,
                              .marks = -1};
    open_newest(file);
}

void log_file_close(struct log_file *file)
{
    file_close(file->fd);
    if (file->now_ms)
        close_marks(file);
    free(file->name);
    *file = (struct log_file){.fd = -1, .marks = -1};
}

/* Rename the files and start a new one. Readers have the old ones open, and continue with the next
 * newer one. */
static void rotate(struct log_file *file)
{
    char older[NAME_BYTES], newer[NAME_BYTES];

    close_marks(file);
    remove_oldest(file);
    for (uint32_t age = file->max_files - 1; age > 0; age--) {
        name_of(file, age, older);
        name_of(file, age - 1, newer);
        rename(newer, older);
    }
    file_close(file->fd);
    open_newest(file);
    if (file->size >= file->max_bytes && ftruncate(file->fd, 0) < 0) {
        file_close(file->fd);
        file->fd = -1;
    }
    file->size = 0; /* Even if it could not be renamed, because it was then truncated. */
}

/* ---- writing */

static void lose(struct log_file *file, size_t len)
{
    file->lost += len;
}

static void put(struct log_file *file, const char *text, size_t len)
{
    if (file->now_ms && !mark(file)) {
        lose(file, len);
        return;
    }
    while (len > 0) {
        ssize_t n = file->fd < 0 ? -1 : write(file->fd, text, len);

        if (n < 0 && errno == EINTR && file->fd >= 0)
            continue;
        if (n <= 0) {
            lose(file, len);
            return;
        }
        file->is_in_line = text[n - 1] != '\n';
        file->size += (uint64_t)n;
        file->position += (uint64_t)n;
        file->lines += file->now_ms ? log_count_lines(text, (size_t)n) : 0;
        text += n;
        len -= (size_t)n;
    }
}

static void write_loss_notice(struct log_file *file)
{
    char text[96];
    uint64_t lost = file->lost;

    if (file->fd < 0)
        open_newest(file);
    file->lost = 0;
    put(file, text,
        (size_t)snprintf(text, sizeof text,
                         "%s[cais: %llu bytes of this log could not be written]\n",
                         file->is_in_line ? "\n" : "", (unsigned long long)lost));
    if (file->lost)
        file->lost = lost;
}

static uint64_t used(const struct log_file *file)
{
    return file->size > file->marks_size ? file->size : file->marks_size;
}

/* Return how many bytes of `text` belong in the current file, or 0 to start a new file. */
static size_t bytes_that_fit(const struct log_file *file, const char *text, size_t len)
{
    uint64_t size = used(file);
    uint64_t space = size < file->max_bytes ? file->max_bytes - size : 0;
    uint64_t hard_limit = size < 2 * file->max_bytes ? 2 * file->max_bytes - size : 0;
    const char *end;

    if (file->max_bytes == 0 || len <= space)
        return len;
    end = space ? memrchr(text, '\n', space) : NULL;
    if (end)
        return (size_t)(end - text) + 1;
    if (!file->is_in_line && file->size > 0)
        return 0;
    end = memchr(text, '\n', len); /* Finish the line that this file started. */
    len = end ? (size_t)(end - text) + 1 : len;
    return len < hard_limit ? len : hard_limit;
}

void log_file_write(struct log_file *file, const char *text, size_t len)
{
    if (file->lost)
        write_loss_notice(file);
    while (len > 0) {
        size_t count = file->lost ? len : bytes_that_fit(file, text, len);

        if (count == 0)
            rotate(file);
        else if (file->lost)
            lose(file, count);
        else
            put(file, text, count);
        text += count;
        len -= count;
    }
}

uint64_t log_file_next_removal(const struct log_file *file, uint64_t space)
{
    uint64_t kept = 0;
    char name[NAME_BYTES];
    struct stat st;

    if (file->max_bytes == 0 || used(file) + space <= file->max_bytes)
        return 0;
    for (uint32_t age = 0; age + 1 < file->max_files; age++) {
        name_of(file, age, name);
        kept += stat(name, &st) == 0 ? (uint64_t)st.st_size : 0;
    }
    return file->position > kept ? file->position - kept : 0;
}

size_t log_file_tail(const struct log_file *file, uint64_t from, char *out, size_t size)
{
    char name[NAME_BYTES];
    ssize_t n = -1;
    int fd;

    if (from > file->size) /* The file was rotated. */
        from = 0;
    if (file->size - from > size)
        from = file->size - size;
    name_of(file, 0, name);
    fd = open(name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd >= 0) {
        n = pread(fd, out, size, (off_t)from);
        close(fd);
    }
    return n > 0 ? (size_t)n : 0;
}
