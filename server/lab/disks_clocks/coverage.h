/*
 * Determines which nodes and tasks of a fault's target the preloaded library reaches, and reports
 * the others to the user: when the fault starts, and for tasks that started later, when it ends.
 * Where the library is not enough, it chooses the workers' disks (disks.h) that the fault must
 * break.
 */
#pragma once

#include <stddef.h>

#include "server/base/bytes.h"
#include "server/lab/disks_clocks/failed_calls.h"
#include "server/lab/faults/fault.h"

/* What the fault can do where the library is not enough. */
enum coverage_use { COVERAGE_NOTHING, COVERAGE_SETS_CLOCKS, COVERAGE_FILLS, COVERAGE_SHUTS_DOWN };

struct coverage {
    size_t nodes, tasks; /* Those that were reached at the start. */
    enum coverage_use use;
    bool *disks;                      /* Indexed by node: the fault breaks its disk. */
    struct failed_calls failed_calls; /* Of the tasks for which those were chosen. */
    bool has_missed;                  /* A node or a program is not reached. */
    bool has_missed_volume;           /* A task that is not reached has a shared volume. */
    /* IDs of the tasks that were reported as unreachable at the start, or got a broken disk. */
    struct buffer reported;
    size_t next; /* The inventory index at which coverage_poll() continues. */
    char *late;  /* The first task that was later found to be unreachable, and why. */
};

/* Report what the library reaches. Return NULL, or if it reaches nothing, an error message that the
 * caller frees; coverage_end() is then not needed. */
char *coverage_begin(struct coverage *coverage, enum coverage_use use, struct fault *fault,
                     const struct daemon *daemon);

/* Check a few more tasks, and log the first one that is newly unreachable. */
void coverage_poll(struct coverage *coverage, const struct fault *fault,
                   const struct daemon *daemon);

/* Report that task to the user. */
void coverage_end(struct coverage *coverage, struct fault *fault);
