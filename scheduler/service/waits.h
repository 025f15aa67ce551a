/*
 * The tasks of a service that cannot run, or cannot leave, because they are tied to a worker.
 *
 * Each reconciliation lists them afresh. The list is proposed if it differs from the stored one,
 * and apply adds the times and the service events.
 */
#pragma once

#include "scheduler/view/view.h"

enum { WAITS_MAX = 100 }; /* For one service; further ones are not listed. */

/* All zeroes is an empty list. It owns its volume names. */
struct waits {
    struct view_wait *items;
    size_t count;
};

/* Copy a wait into the list, unless that has one for the same member and worker. */
void waits_add(struct waits *waits, struct view_wait wait);

/* Compare without regard to order. */
bool waits_equal(const struct waits *a, const struct waits *b);

void waits_fini(struct waits *waits);
