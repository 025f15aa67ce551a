/*
 * DIR/access-logs/ID/: the access log of one load balancer. It uses the same file format as a
 * container's log, so that it is shipped like a task's lines (shipping.h).
 *
 * Each open creates a new directory and holds a lock on it. An unlocked directory is complete,
 * however its writer ended, and is removed once the managers have all of it.
 */
#pragma once

#include <stdbool.h>

#include "server/base/bytes.h"

struct access_log;

/* `dir` is the worker's directory, and `load_balancer` looks like "app/web/50dc6c495c0c9188". Close
 * *out with access_log_close(). */
int access_log_open(const char *dir, const char *load_balancer, struct access_log **out);
void access_log_close(struct access_log *log); /* Accepts NULL. */

/* Append whole lines. */
void access_log_write(struct access_log *log, struct bytes lines);

/* Return the log's directory. The caller frees the result. */
char *access_log_path(const char *dir, const char *id);

/* Return whether more may still be written to the directory. */
bool access_log_is_open(const char *path);
