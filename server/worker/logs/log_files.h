/*
 * Reads the logs of a task's containers, oldest lines first, even while they are being written.
 *
 * CONTAINER.stdout.log is the newest file of a stream, CONTAINER.stdout.1.log the one before, and
 * so on. Files are renamed when they are rotated (log_file.h): a reader at the end of one file
 * continues with the next newer one, whatever its name is by then. Open files stay valid when the
 * task's directory is moved.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/bytes.h"
#include "server/base/scope.h"

struct log_files;

struct log_files_config {
    const char *path;      /* The task's directory. Copied. */
    const char *container; /* "" for all containers. Copied. */
    bool errors;           /* Standard error instead of standard output. */
    int64_t tail;          /* Start with this many last lines of each container; -1 for all. */
};

/* The caller frees the result. */
struct log_files *log_files_new(const struct log_files_config *config);
void log_files_free(struct log_files *files);

/* Append at most `max_bytes` of one container's log. *out_container is borrowed until the next
 * call. Return false if there is currently nothing more. */
bool log_files_read(struct log_files *files, size_t max_bytes, struct buffer *out,
                    const char **out_container);

/* Continue in the directory's new location, after it was moved. Copies `path`. */
void log_files_set_path(struct log_files *files, const char *path);

/* A position in a log file. log_files_offset() returns the position after the last read. */
struct log_offset {
    uint64_t file; /* Inode number. */
    uint64_t at;
};

struct log_offset log_files_offset(const struct log_files *files);

/* Skip the rest of the file that was read last, if it has been removed or its directory moved. */
bool log_files_skip_if_gone(struct log_files *files);

/* Resume a container's log at this position, ignoring `tail`. If that file is gone, start with the
 * oldest one. Call before the first read. */
void log_files_resume(struct log_files *files, const char *container, struct log_offset from);

/* Return how many containers have a log. */
size_t log_files_count(const struct log_files *files);

SCOPED(struct log_files *, log_files_free);
