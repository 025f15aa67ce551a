/*
 * Starts the lab daemon and waits until the lab is usable, for `cais lab up`.
 */
#pragma once

#include <stdbool.h>
#include <stdio.h>

#include "server/lab/layout.h"

/* Timeout for electing a leader, and for each further worker to connect. */
enum { READY_TIMEOUT_MS = 60 * 1000 };

/* Block SIGINT, SIGTERM and SIGHUP. ready_wait() and ready_pause() then report them, so that the
 * command can undo what it has started. */
void ready_block_signals(void);

/* Return whether such a signal has arrived. */
bool ready_is_interrupted(void);

/* Sleep for 50 ms. Return ready_is_interrupted(). */
bool ready_pause(void);

/* Return how long to back off after a poll of the lab that took `took_ms`, which is 0 unless the
 * lab has very many workers. Polling such a lab keeps the daemon and the leader busy, and workers
 * run at lower priority than both. */
unsigned ready_backoff_ms(const struct layout *layout, int64_t took_ms);

/* Start `cais lab daemon` for the directory, detached from the terminal. It inherits the lock.
 * *out_problem is the error that the daemon reports, which the caller frees, or NULL if it is
 * running. Return -errno if it could not be started. */
int ready_start_daemon(const char *dir, int lock_fd, char **out_problem);

/* Wait until there is a leader, all managers have joined, enough of them vote, and every worker has
 * reached that leader. Workers beyond LAYOUT_WORKER_BATCH are started as the others join. Nodes
 * that the operator has drained, demoted or removed stay that way. Return NULL, or an error message
 * that the caller frees. */
char *ready_wait(const char *dir, const struct layout *layout);

/* Print the log lines that may explain a failed start. */
void ready_print_logs(const char *dir, const struct layout *layout, FILE *out);

/* Take down the lab in this directory, if one is running, and wait until its daemon has exited. */
void ready_stop_daemon(const char *dir);
