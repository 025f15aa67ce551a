/*
 * Marks record when the text of a log file was written, and how much output preceded it. They let
 * delayed lines keep their timestamps, and show how many lines were lost with files that were
 * rotated away.
 *
 * NAME.INODE.marks belongs to the log file of NAME (log_file.h) that has this inode number,
 * whatever that file is called now. It is an array of struct log_mark in host byte order. Each mark
 * is written before the text that it describes, and applies until the next mark.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/bytes.h"

enum { LOG_MARK_MS = 10 }; /* Text written within this time shares a mark. */

struct log_mark {
    uint64_t at;       /* Offset in the log file. */
    uint64_t position; /* Offset in the whole output, across all its files. */
    uint64_t lines;    /* Newlines before `position`. */
    uint64_t time_ms;
};

/* Return the path of a marks file. `name` is NAME, with or without a directory, and is truncated if
 * the file name would be too long. The caller frees the result. */
char *log_marks_path(const char *name, uint64_t inode);

/* Find the mark that applies to byte `at` of a log file, and where the next mark starts (UINT64_MAX
 * if there is none yet). `fd` is the marks file, or -1. Return false if the byte has no mark. */
bool log_marks_find(int fd, uint64_t at, struct log_mark *out, uint64_t *out_until);

/* Append to `out` the marks that apply to the bytes from `at` up to `end`, as an array of struct
 * log_mark. Appends nothing if the first byte has no mark. */
void log_marks_read(int fd, uint64_t at, uint64_t end, struct buffer *out);

/* Return the number of newlines in `text`. */
uint64_t log_count_lines(const void *text, size_t len);
