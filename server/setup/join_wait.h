/*
 * Waits until a node has joined its cluster, by watching its log (docs/reference/log-reference.md)
 * and, for a manager, its status. The node's warnings and errors are forwarded to standard error as
 * they appear, so the operator sees why it fails.
 */
#pragma once

#include <stdbool.h>

#include "server/setup/service.h"

/* Block SIGINT, SIGTERM and SIGHUP, so that they interrupt join_wait_run() instead of killing the
 * process. */
void join_wait_block_signals(void);

/* Return whether a manager is running in `dir` and has a leader. */
bool join_wait_manager_serves(const char *dir);

/* Wait until the node has joined. `is_fresh` is true if this process started the node; otherwise it
 * was already running, and for a worker the tail of its log is read. Return NULL on success, or an
 * error message that the caller frees. */
char *join_wait_run(const struct node_service *service, const char *dir, bool is_fresh);
