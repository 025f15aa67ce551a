/*
 * Prints log lines of several tasks and containers: whole lines, so that they do not mix, with a
 * prefix if there are several sources. Remembers the position in each log, so that reading can be
 * resumed there.
 */
#pragma once

#include <stdbool.h>

#include "proto/ask.pb-c.h"
#include "proto/base/bytes.h"

struct log_source;

struct log_lines {
    bool json;       /* An object for each line, in place of prefixes. */
    bool tasks;      /* The prefix names the task. */
    bool containers; /* The prefix names the container. */
    struct log_source **list;
    size_t count;
    struct buffer raw; /* Lines that are about to be written. */
    bool write_failed; /* Of `raw`. */
};

/* Whether standard output has failed, so that there is no use in going on. */
bool log_lines_failed(const struct log_lines *lines);

/* Print output of a worker. task: used if the worker is too old to name the task itself. */
void log_lines_take(struct log_lines *lines, const char *task, const Ask__Output *output);

/* Has output of a task come whose id begins so? */
bool log_lines_have(const struct log_lines *lines, const char *task);

/* Add the positions in this task's logs to logs->from. The positions are borrowed until the next
 * call; the array must be freed by free(). */
void log_lines_places(const struct log_lines *lines, const char *task, Ask__Logs *logs);

/* Print what is left without a newline, and free everything. */
void log_lines_fini(struct log_lines *lines);
