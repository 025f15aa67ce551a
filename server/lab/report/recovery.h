/*
 * The time to recovery of a fault: from its beginning until a manager leads, each service has as
 * many tasks that answer as it is to have, and neither its load balancer nor its load fails. Pure.
 *
 * A disturbance counts for the faults that began last before it, and for those that begin while it
 * lasts. A service that merely grows is not disturbed. One that never answers over HTTP is judged
 * by its count of running tasks.
 *
 * A load that is switched off while it loses requests does not show when that ends. If the watch
 * saw the service amiss then, the watch tells. Otherwise it lasts until one of the faults ends that
 * were in force then.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "server/lab/rehearsal/scenario.h"
#include "server/lab/rehearsal/timeline.h"
#include "server/lab/rehearsal/watch.h"

enum {
    RECOVERY_TOGETHER_MS = 1000, /* Faults that begin within this time share what follows. */
    RECOVERY_CAUSE_SIZE = 160,
};

/* A time in which one thing was amiss. */
struct disturbance {
    unsigned from_ms;
    unsigned until_ms;
    bool lasts;                      /* To the end of the rehearsal. */
    char cause[RECOVERY_CAUSE_SIZE]; /* As it was last seen. */
};

struct disturbances {
    struct disturbance *all;
    size_t count;
};

enum recovery_outcome { RECOVERY_UNDISTURBED, RECOVERY_RECOVERED, RECOVERY_UNRECOVERED };

struct recovery {
    enum recovery_outcome outcome;
    unsigned ms;       /* Until it had recovered; else for how long it was watched. */
    const char *cause; /* What was amiss last, borrowed from the disturbances; NULL: nothing. */
};

/* Gives. */
struct disturbances disturbances_find(const struct scenario *scenario,
                                      const struct watched *watched, const struct account *account);
void disturbances_fini(struct disturbances *disturbances);

/* Of a fault that began at from_ms. until_ms: when the next one began that does not act together
 * with it, or else the end of the rehearsal. */
struct recovery recovery_of(const struct disturbances *disturbances, unsigned from_ms,
                            unsigned until_ms);
