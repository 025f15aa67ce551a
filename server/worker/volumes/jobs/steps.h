/*
 * The steps of volume jobs. docs/dev/volumes.md has the design.
 *
 * A function in this folder or below that returns `char *` and says nothing else returns NULL on
 * success, or an error message for the operator, which the caller frees.
 */
#pragma once

#include "server/worker/volumes/jobs/step.h"

#define STEP_NO_TIMEOUT_MS (UINT64_MAX / 2) /* Copying takes as long as the volume is large. */

/* The main function of `cais volume-step`. */
int steps_main(int argc, char **argv);

/* Check that a program is installed. Its Debian package has the same name. */
char *steps_require(const char *program);
