/*
 * Reads, writes and replaces files. Errors are -errno. Descriptors are opened close-on-exec, and
 * symbolic links are followed; a caller that needs other flags opens the file itself.
 */
#pragma once

#include <stdio.h>
#include <sys/types.h>
#include <unistd.h>

#include "server/base/bytes.h"
#include "server/base/scope.h"

/* ---- closing, for scope() */

static inline void file_close(int fd)
{
    if (fd >= 0)
        close(fd);
}

static inline void file_fclose(FILE *file)
{
    if (file)
        fclose(file);
}

SCOPED(int, file_close);
SCOPED(FILE *, file_fclose);

/* ---- reading */

/* Append a whole file to `out`. -EFBIG: it has more than `max_bytes`, which may be SIZE_MAX. On
 * failure, what was read stays in `out`. */
int file_read(const char *path, size_t max_bytes, struct buffer *out);
int file_read_fd(int fd, size_t max_bytes, struct buffer *out);

/* Append `len` bytes from `offset`, or fewer if the file ends first. */
int file_read_at(int fd, uint64_t offset, size_t len, struct buffer *out);

/* Read the first `size` bytes with a single read(), and return their count. For small files and
 * those of /proc and /sys; also for secrets, since it leaves no copy on the heap. */
ssize_t file_read_into(const char *path, void *out, size_t size);

/* The same for text: at most size - 1 bytes, and a NUL. `out` is "" on failure. */
ssize_t file_read_text(const char *path, char *out, size_t size);

/* ---- writing */

/* Write all of `content`, continuing after signals and partial writes. */
int file_write_all(int fd, struct bytes content);

/* Open a file with O_WRONLY and `flags`, write it and close it. Nothing is synced. */
int file_write(const char *path, int flags, mode_t mode, struct bytes content);

/* Write to a file that exists, such as a setting in /proc or /sys. */
int file_write_setting(const char *path, const char *value);

/* How file_replace() makes the new content survive a power failure. */
enum file_sync {
    FILE_NO_SYNC,   /* No sync: after a power failure the file may be old, empty or missing. */
    FILE_FSYNC,     /* fsync() of the file before the rename, and of its directory afterwards. */
    FILE_FDATASYNC, /* The same, with fdatasync() for the file. */
};

/* Write PATH.new and rename it to `path`, so that readers see the old content or the new, never a
 * part. The temporary file is removed on failure. If only the sync of the directory fails, the file
 * has been replaced. Only one writer may replace a file at a time. */
int file_replace(const char *path, struct bytes content, mode_t mode, enum file_sync sync);

/* The same with another temporary file, which must be in the same directory. */
int file_replace_via(const char *path, const char *temporary, struct bytes content, mode_t mode,
                     enum file_sync sync);
