/*
 * Runs a script, which describes what happens to a simulated cluster, and produces its transcript.
 * docs/dev/simulator.md lists all statements.
 *
 * Statements are separated by newlines and semicolons. The cluster setup comes first. The first
 * action starts the clock, and time advances only in `run` and in actions that wait for a response.
 */
#pragma once

#include <stdbool.h>

#include "server/base/bytes.h"

enum { SCRIPT_FAILURE_CHARS = 400 };

/* Run a script. `dir` is created for its state and removed afterwards (NULL: a directory in
 * /dev/shm). Appends the transcript to *out, even on failure. Returns false, with a message in
 * out_failure, if an expectation fails, the script is invalid, or a checker finds a violation. */
bool script_run(const char *text, const char *dir, struct buffer *out,
                char out_failure[SCRIPT_FAILURE_CHARS]);
