/*
 * A log file that is rotated when it is full:
 *
 *   NAME.log       the newest
 *   NAME.1.log     the one before, and so on, up to max_files in all
 *
 * A file ends with a whole line, so it may exceed max_bytes by the rest of a line, but never
 * reaches twice that. Bytes that cannot be written, for example on a full disk, are counted, and a
 * notice is written when the log resumes.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/worker/logs/log_marks.h"

/* Maximum characters of a container's name in NAME, because file names are limited to 255. */
enum { LOG_CONTAINER_CHARS = 230 };

struct log_file {
    char *name;
    uint64_t max_bytes; /* Per file; 0 for no limit. */
    uint32_t max_files; /* At least 1. */
    int fd;             /* -1 if the file could not be opened. */
    uint64_t size;
    uint64_t lost;   /* Bytes that could not be written since the last success. */
    bool is_in_line; /* The last byte written was not a newline. */

    uint64_t (*now_ms)(void); /* NULL if the file has no marks; the fields below are then unused. */
    int marks;                /* The newest file's marks; -1 if not open. */
    uint64_t marks_size;
    uint64_t position, lines; /* Bytes and newlines written to all files so far. */
    uint64_t marked_ms;       /* The time of the last mark. */
};

/* Open the newest file, creating it if necessary. Copies `name`, which may be a path. */
void log_file_open(struct log_file *file, const char *name, uint64_t max_bytes, uint32_t max_files);
void log_file_close(struct log_file *file);

/* Enable marks (log_marks.h) with this clock; call before the first write. A file is then also full
 * when its marks reach max_bytes, and text whose mark cannot be written is lost. */
void log_file_enable_marks(struct log_file *file, uint64_t (*now_ms)(void));

void log_file_write(struct log_file *file, const char *text, size_t len);

/* If the newest file has less than `space` bytes left, return the output's position at the end of
 * the file that the next rotation removes. Return 0 if there is enough space or no file would be
 * removed. */
uint64_t log_file_next_removal(const struct log_file *file, uint64_t space);

/* Read the tail of what follows the first `from` bytes of the newest file into `out`. Return the
 * number of bytes read. */
size_t log_file_tail(const struct log_file *file, uint64_t from, char *out, size_t size);
