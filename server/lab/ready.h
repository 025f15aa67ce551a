/*
 * Starts the lab's daemon and waits until the lab can be used. For `cais lab up`.
 */
#pragma once

#include <stdbool.h>

#include "server/lab/layout.h"

enum { READY_BOUND_MS = 60 * 1000 }; /* For a leader, and for each further worker. */

/* Block SIGINT, SIGTERM and SIGHUP, which ready_wait() and ready_pause() then report, so that the
 * command can undo what it has started. */
void ready_hold_signals(void);

/* Whether such a signal has ever arrived. */
bool ready_is_interrupted(void);

/* Sleep for a twentieth of a second. Returns ready_is_interrupted(). */
bool ready_pause(void);

/* How long to rest after a look at the lab that took so long; 0 unless it has a crowd of workers.
 * Looks at that keep the daemon and the leader busy, and the workers yield to both. */
unsigned ready_rest_ms(const struct layout *layout, int64_t took_ms);

/* Start `cais lab daemon` for the directory, detached from the terminal; it inherits the lock.
 * Gives *out_problem: what the daemon reports as its error, or NULL if it runs. -errno: it could
 * not be started. */
int ready_start_daemon(const char *dir, int lock_fd, char **out_problem);

/* Wait until there is a leader, all managers have joined, enough of them vote, and every worker has
 * reached that leader; those beyond LAYOUT_CROWD are started as the others join. What the operator
 * has drained, demoted or removed stays so. Returns NULL, or gives a sentence that says what went
 * wrong. */
char *ready_wait(const char *dir, const struct layout *layout);

/* Take down the lab in this directory, if one runs, and wait until its daemon has ended. */
void ready_end_daemon(const char *dir);
