/*
 * Determines which nodes and tasks of a fault's target the preloaded library reaches, and reports
 * the others to the user: when the fault starts, and for tasks that started later, when it ends.
 */
#pragma once

#include <stddef.h>

#include "proto/base/bytes.h"
#include "server/lab/faults/fault.h"

struct coverage {
    /* IDs of the tasks that were already reported as unreachable at the start. */
    struct buffer reported;
    size_t next; /* The inventory index at which coverage_poll() continues. */
    char *late;  /* The first task that was later found to be unreachable, and why. */
};

/* Report what the library reaches. Return NULL, or if it reaches nothing, an error message that the
 * caller frees; coverage_end() is then not needed. */
char *coverage_begin(struct coverage *coverage, struct fault *fault, const struct daemon *daemon);

/* Check a few more tasks, and log the first one that is newly unreachable. */
void coverage_poll(struct coverage *coverage, const struct fault *fault,
                   const struct daemon *daemon);

/* Report that task to the user. */
void coverage_end(struct coverage *coverage, struct fault *fault);
