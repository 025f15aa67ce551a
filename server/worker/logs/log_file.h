/*
 * A log file that is rotated when it is full:
 *
 *   NAME.log       the newest
 *   NAME.1.log     the one before, and so on, up to max_files in all
 *
 * A file ends with a whole line, so it may exceed max_bytes by the rest of a line, but never reach
 * twice that. What cannot be written, as on a full disk, is counted, and the log says so where it
 * goes on.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/worker/logs/log_marks.h"

/* Most characters of a container's name in NAME: file names have at most 255. */
enum { LOG_CONTAINER_CHARS = 230 };

struct log_file {
    char *name;
    uint64_t max_bytes; /* Of each file; 0: no limit. */
    uint32_t max_files; /* At least 1. */
    int fd;             /* -1: it could not be opened. */
    uint64_t size;
    uint64_t lost;   /* Bytes that could not be written since the last success. */
    bool is_in_line; /* The last byte written was no newline. */

    uint64_t (*now_ms)(void); /* NULL: it has no marks, and the rest means nothing. */
    int marks;                /* Of the newest file; -1: not open. */
    uint64_t marks_size;
    uint64_t position, lines; /* Bytes and ends of lines that were written, to all files. */
    uint64_t marked_ms;       /* The time of the last mark. */
};

/* Open the newest file, or make it. Copies name, which may be a path. */
void log_file_open(struct log_file *file, const char *name, uint64_t max_bytes, uint32_t max_files);
void log_file_close(struct log_file *file);

/* Before the first write: keep marks (log_marks.h) by this clock. A file is also full when its
 * marks have max_bytes, and text whose mark cannot be written is lost. */
void log_file_keep_marks(struct log_file *file, uint64_t (*now_ms)(void));

void log_file_write(struct log_file *file, const char *text, size_t len);

/* If the newest file has less room than this: how many bytes the output had up to the end of the
 * file that the next rotation removes. 0: it has the room, or no file would be removed. */
uint64_t log_file_next_removal(const struct log_file *file, uint64_t room);

/* Read the end of what was written behind the first `from` bytes of the newest file. Fills out,
 * returns the count of bytes. */
size_t log_file_tail(const struct log_file *file, uint64_t from, char *out, size_t size);
