/*
 * Prints the logs of several tasks and containers as whole lines, so that they do not interleave,
 * with a prefix if there are several sources. It remembers the position in each log, so that
 * reading can resume there.
 */
#pragma once

#include <stdbool.h>

#include "proto/ask.pb-c.h"
#include "proto/base/bytes.h"

struct log_source;

struct log_lines {
    bool json;       /* Print one JSON object per line instead of prefixes. */
    bool tasks;      /* The prefix names the task. */
    bool containers; /* The prefix names the container. */
    struct log_source **list;
    size_t count;
    struct buffer raw; /* Lines waiting to be written. */
    bool write_failed; /* Writing `raw` has failed. */
};

/* Return whether writing to standard output has failed, so that there is no point in continuing. */
bool log_lines_failed(const struct log_lines *lines);

/* Print output from a worker. `task` is used if the worker is too old to name the task itself. */
void log_lines_add(struct log_lines *lines, const char *task, const Ask__Output *output);

/* Return whether any output has arrived from a task whose ID starts with `task`. */
bool log_lines_has_output(const struct log_lines *lines, const char *task);

/* Add the positions in this task's logs to logs->from. The positions are valid until the next call.
 * The caller must free() the array. */
void log_lines_positions(const struct log_lines *lines, const char *task, Ask__Logs *logs);

/* Print any unterminated last lines, and free everything. */
void log_lines_fini(struct log_lines *lines);
