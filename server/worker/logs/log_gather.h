/*
 * Gathers lines for the managers from the log files of this worker's tasks (shipping.h): as many as
 * make a call, compressed, from all containers in turn.
 *
 * The files are the buffer. What was gathered counts as sent once log_gather_settle() says so; an
 * agent that ends before leaves behind what it takes to send the very same lines again, with the
 * same ids and times, so that nobody sees them twice. Not for several threads at a time.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/worker.pb-c.h"

struct log_gather;

struct log_gather *log_gather_new(const char *dir); /* The worker's. Gives. */
void log_gather_free(struct log_gather *gather);    /* NULL is fine. */

/* Append the next lines, as KeepLinesRequest has them. False: there is nothing to send. After the
 * last lines comes a call without any, which tells the managers that they need not wait for more.
 */
bool log_gather_next(struct log_gather *gather, uint64_t now_ms, struct buffer *out);

/* Whether log_gather_next() would find no task, and nothing to send. Reads no log file. */
bool log_gather_is_idle(const struct log_gather *gather);

/* Append such a call. */
void log_gather_none(struct buffer *out);

/* Did the files have more than went into that call? */
bool log_gather_is_behind(const struct log_gather *gather);

/* These lines are kept, but for those that are refused: they come again a while later, or never.
 * *out_lost counts the latter, in lines. */
void log_gather_settle(struct log_gather *gather, uint64_t now_ms,
                       Worker__RefusedLines *const *refused, size_t refused_count,
                       uint64_t *out_lost);

/* How many lines went with full log files before they were sent. An event in their stream says so
 * too. */
uint64_t log_gather_dropped(const struct log_gather *gather);

/* Whose lines a refusal is about. Borrowed. */
void log_gather_name(const struct log_gather *gather, const Worker__RefusedLines *refused,
                     const char **out_task, const char **out_container);
