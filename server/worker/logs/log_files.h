/*
 * Reads the logs of a task's containers, oldest lines first, also while they are written.
 *
 * CONTAINER.stdout.log is the newest file of a stream, CONTAINER.stdout.1.log the one before, and
 * so on. Files are renamed when they are rotated (log_file.h): a reader at the end of one file goes
 * on with the next newer one, whatever its name is by then. Open files stay valid when the task's
 * directory is moved.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/scope.h"

struct log_files;

struct log_files_config {
    const char *path;      /* The task's directory. Copies. */
    const char *container; /* "": all containers. Copies. */
    bool errors;           /* Standard error instead of standard output. */
    int64_t tail;          /* Begin with this many last lines of each container; -1: all. */
};

/* Gives. */
struct log_files *log_files_new(const struct log_files_config *config);
void log_files_free(struct log_files *files);

/* Append at most `most` bytes of one container's log. Its name is borrowed until the next call.
 * False: there is nothing more at present. */
bool log_files_read(struct log_files *files, size_t most, struct buffer *out,
                    const char **out_container);

/* The position behind the last read. */
struct log_place {
    uint64_t file; /* Inode number. */
    uint64_t at;
};

struct log_place log_files_place(const struct log_files *files);

/* Skip the rest of the file of the last read, if that was removed or its directory moved. */
bool log_files_skip_if_gone(struct log_files *files);

/* Before the first read: go on with a container at this position, and ignore `tail`. If that file
 * is gone, begin with the oldest one. */
void log_files_resume(struct log_files *files, const char *container, struct log_place from);

/* How many containers have a log. */
size_t log_files_count(const struct log_files *files);

SCOPED(struct log_files *, log_files_free);
