/*
 * Prints the logs of several tasks and containers as whole lines in order of time, with a prefix if
 * there are several sources. Lines are held until the caller knows that no older ones will come. It
 * remembers the position in each log, so that reading can resume there.
 */
#pragma once

#include <stdbool.h>

#include "proto/ask.pb-c.h"
#include "server/base/bytes.h"

struct log_source;
struct held_lines;

struct log_lines {
    bool json;             /* Print one JSON object per line instead of prefixes. */
    bool times;            /* Each line starts with its time. */
    int service_width;     /* If not 0, the prefix names the service in a column this wide. */
    bool tasks;            /* The prefix names the task. */
    bool containers;       /* The prefix names the container. */
    bool is_split;         /* Containers' standard error goes to standard error. */
    bool error_containers; /* Replaces `containers` for those lines. */
    struct log_source **list;
    size_t count;
    struct held_lines *held;
    size_t held_count, held_capacity;
    size_t held_bytes;      /* The memory that they use. */
    uint64_t held_since_ms; /* When the first of them arrived. */
    uint64_t sequence;
    struct buffer raw; /* Lines waiting to be written. */
    bool is_raw_error; /* They go to standard error. */
    bool write_failed; /* Writing them to standard output has failed. */
};

/* Return whether writing to standard output has failed, so that there is no point in continuing. */
bool log_lines_failed(const struct log_lines *lines);

/* Hold a task's output. Borrows `service`, which may be NULL, until log_lines_fini(). */
void log_lines_add(struct log_lines *lines, const char *service, const char *task,
                   const Ask__Output *output);

/* Print the lines that have been held for `hold_ms` or longer, and all that were written before
 * them. */
void log_lines_release(struct log_lines *lines, unsigned hold_ms);

/* Return whether any output has arrived from a task whose ID starts with `task`. */
bool log_lines_has_output(const struct log_lines *lines, const char *task);

/* Add the positions in this task's logs to logs->from. The positions are valid until the next call.
 * The caller must free() the array. */
void log_lines_positions(const struct log_lines *lines, const char *task, Ask__Logs *logs);

/* Print the held lines and any unterminated last lines, and free everything. */
void log_lines_fini(struct log_lines *lines);
