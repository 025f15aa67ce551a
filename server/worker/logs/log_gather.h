/*
 * Gathers lines for the managers from the log files of this worker's tasks (shipping.h): enough for
 * one call, compressed, taken from all containers in turn.
 *
 * The files are the buffer. Gathered lines count as sent only after log_gather_commit(). An agent
 * that exits before that leaves enough state to resend exactly the same lines, with the same ids
 * and times, so that readers see no duplicates. Not thread-safe.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/worker.pb-c.h"
#include "server/base/bytes.h"

struct log_gather;

/* `dir` is the worker's directory. The caller frees the result. */
struct log_gather *log_gather_new(const char *dir);
void log_gather_free(struct log_gather *gather); /* Accepts NULL. */

/* Append the next lines in KeepLinesRequest's format. Return false if there is nothing to send. The
 * last lines are followed by an empty batch, which tells the managers not to wait for more. */
bool log_gather_next(struct log_gather *gather, uint64_t now_ms, struct buffer *out);

/* Return whether log_gather_next() would find no task and nothing to send. Reads no log file. */
bool log_gather_is_idle(const struct log_gather *gather);

/* Append an empty batch. */
void log_gather_empty(struct buffer *out);

/* Return whether the files had more lines than fit into the last batch. */
bool log_gather_is_behind(const struct log_gather *gather);

/* Mark the gathered lines as stored, except the refused ones, which are either resent later or
 * dropped. *out_lost is the number of dropped lines. */
void log_gather_commit(struct log_gather *gather, uint64_t now_ms,
                       Worker__RefusedLines *const *refused, size_t refused_count,
                       uint64_t *out_lost);

/* Return how many lines were rotated out of the log files before they were sent. An event in their
 * stream also reports this. */
uint64_t log_gather_dropped(const struct log_gather *gather);

/* Get the task and container that a refusal is about. The strings are borrowed. */
void log_gather_name(const struct log_gather *gather, const Worker__RefusedLines *refused,
                     const char **out_task, const char **out_container);
