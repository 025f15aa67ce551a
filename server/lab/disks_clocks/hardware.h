/*
 * The disks, clocks and file descriptors of a lab's machines and tasks, and their defects
 * (docs/dev/decisions/0102-a-preloaded-library-breaks-disks-and-clocks.md).
 *
 * Defects add up, and also affect nodes and tasks that start later. A node that fails while it has
 * a defect is restarted when the defect ends.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/list.h"
#include "server/lab/disks_clocks/coverage.h"
#include "server/lab/faults/fault.h"

struct hardware;

/* Zero fields mean that nothing is wrong. */
struct defect {
    unsigned sync_ms; /* Extra time that each sync takes. */
    bool is_full;
    bool is_dead;
    int64_t clock_ms; /* How far the clock is ahead. */
    /* If set, the clock alternates between wrong and right, for this long each. */
    unsigned jump_ms;
    unsigned drift_ms; /* The fastest clock gains this much per second, the slowest half as much. */
    bool lacks_descriptors;

    /* The remaining fields are set by hardware_break(). */
    const struct fault *fault;
    struct list link;
    struct coverage coverage; /* A descriptor defect has only its counts. */
    unsigned slot;            /* In struct defect_hits. */
    size_t failed_syncs;      /* How many of the slot's have been handled. */
    uint64_t earlier_hits;    /* Those of the slot's previous defects. */
};

/* Borrows `daemon`, whose layout must be set, until hardware_close(). The caller closes the
 * result. */
struct hardware *hardware_new(struct daemon *daemon);

/* There must be no defects left. A later loop iteration frees `hardware`. */
void hardware_close(struct hardware *hardware);

/* Return the environment for a node's process. The caller frees the array and its strings. */
char **hardware_environment(struct hardware *hardware, size_t node);

/* Apply the defect to the fault's first target, and report what it does not reach. Return NULL and
 * borrow both until hardware_repair(), or return an error message that the caller frees. */
char *hardware_break(struct hardware *hardware, struct fault *fault, struct defect *defect);
void hardware_repair(struct hardware *hardware, struct fault *fault, struct defect *defect);

/* Add what an applied defect has touched so far to a tally (faults/touched.h). */
void hardware_count(const struct hardware *hardware, const struct defect *defect, json_t *tally);
