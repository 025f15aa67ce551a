/*
 * The one way in which commands report that no lab is running.
 */
#pragma once

#include <stdbool.h>

/* Return the message, which the caller frees. `dir` may be NULL for the default directory. */
char *no_lab_message(const char *dir);

/* Return whether the lab in `dir` is running, even if none of its managers is. */
bool lab_is_running_in(const char *dir);
