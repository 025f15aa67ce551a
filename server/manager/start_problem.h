/*
 * Explains why a manager cannot start from its state, and what to do about it.
 */
#pragma once

#include "storage/env/env.h"

/* Advice for a corrupt state. */
#define START_PROBLEM_ADVICE                                                                       \
    "if other managers are healthy, remove this directory and join them again; otherwise restore " \
    "a backup (cais restore), or recover a manager whose storage is intact (cais storage check)"

/* Return a message for `r`, the -errno from opening or loading the state. It names the log entry if
 * one is corrupt. `env` may be NULL. The caller frees the result. */
char *start_problem(struct env *env, int r);
