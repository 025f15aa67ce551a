/*
 * Reads one output of a container from its log files, and tracks the position and write time of
 * each byte (log_marks.h). Text is buffered until it is consumed.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/bytes.h"
#include "server/worker/logs/log_files.h"

/* The position of a byte in the output. */
struct log_cursor {
    struct log_offset offset; /* File 0 means before the first file. */
    uint64_t position;        /* Offset in the whole output, across all its files. */
    uint64_t lines;           /* Newlines before `position`. */
};

struct log_reader;

/* Start at `from`, or with the oldest file if that one is gone. `path` is the task's directory. The
 * caller frees the result. */
struct log_reader *log_reader_new(const char *path, const char *container, bool errors,
                                  struct log_cursor from);
void log_reader_free(struct log_reader *reader); /* Accepts NULL. */

/* Read until `len` bytes are buffered. Return false if there are currently fewer. */
bool log_reader_fill(struct log_reader *reader, size_t len);

/* Return the buffered text up to the first gap left by lost files. It is valid until the reader
 * changes. */
struct bytes log_reader_text(const struct log_reader *reader);

/* Return the length of all buffered text, including text after gaps. */
size_t log_reader_len(const struct log_reader *reader);

/* Return when the buffered byte at `offset` was written, or 0 if its file has no marks. */
uint64_t log_reader_time_ms(const struct log_reader *reader, size_t offset);

/* Consume bytes of log_reader_text(). */
void log_reader_consume(struct log_reader *reader, size_t len);

/* If a gap comes next, skip it. Return the number of lines lost in it. */
uint64_t log_reader_skip_gap(struct log_reader *reader);

/* Return the position after the consumed text. */
struct log_cursor log_reader_cursor(const struct log_reader *reader);
