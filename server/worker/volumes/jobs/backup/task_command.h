/*
 * Runs the `before` and `after` commands of a backup with /bin/sh, in a container of the order's
 * task, as `cais exec` would.
 */
#pragma once

#include <stdbool.h>

#include "server/base/bytes.h"
#include "server/worker/volumes/jobs/step.h"

enum { TASK_COMMAND_TIMEOUT_MS = 10 * 60 * 1000 };

/* Wait until no other backup has commands in the task, such as a cancelled one whose `after` still
 * runs. That lasts until the caller closes *out_fd. */
char *task_command_lock(const struct step *step, int *out_fd);

/* Each does nothing if the plan has no such command. Only `before` is killed if the step is
 * cancelled. */
char *task_command_before(const struct step *step);
char *task_command_after(const struct step *step);

/* Run another command there, and append its standard output to `output`. A problem quotes its
 * errors, so the command must have no secrets. */
char *task_command_capture(const struct step *step, const char *command, struct buffer *output);
