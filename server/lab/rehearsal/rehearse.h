/*
 * Runs a scenario's statements on a lab.
 */
#pragma once

#include <stdint.h>

#include "server/lab/rehearsal/scenario.h"
#include "server/lab/rehearsal/timeline.h"

struct rehearsal_options {
    const char *dir;      /* The lab's directory. */
    const char *endpoint; /* http://HOST:PORT */
    uint64_t seed;        /* For random choices. */
};

/* Run all statements, even after failures, and add the results to the timeline. Returns false if a
 * signal interrupted the run (see ready_block_signals()). */
bool rehearse(const struct scenario *scenario, const struct rehearsal_options *options,
              struct timeline *timeline);

/* The parts of rehearse(), for a scenario that grows. Borrows all arguments until it is closed. */
struct rehearsal *rehearsal_open(const struct scenario *scenario,
                                 const struct rehearsal_options *options,
                                 struct timeline *timeline);
/* Run the statements from index `first` on. */
void rehearsal_run(struct rehearsal *rehearsal, size_t first);
bool rehearsal_close(struct rehearsal *rehearsal);
