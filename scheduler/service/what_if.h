/*
 * Predicts what the loss of a zone would do to services, with the scheduler's own placement.
 * Services compete for the remaining capacity in the order of their creation. Daemons and
 * standalone tasks keep what they use elsewhere, and are not replaced.
 */
#pragma once

#include "scheduler/placement/place.h"

enum harm_kind {
    HARM_SHORTAGE,       /* `count` tasks fit nowhere, for `reason`. */
    HARM_INTERRUPTED,    /* All of its tasks are in the zone. */
    HARM_AWAITS_LEASE,   /* The same, but the service is exclusive. */
    HARM_HELD,           /* They wait for `volume`. */
    HARM_EMPTY_VOLUME,   /* They are replaced without the data of `volume`. */
    HARM_NEVER_REPLACED, /* They wait because of cais:lost-after. */
    HARM_NO_MAJORITY,    /* At least half of its members are in the zone. */
};

struct harm {
    enum harm_kind kind;
    uint64_t service_seq;
    uint32_t desired_count;
    size_t count;
    enum place_reason reason;
    const char *missing;    /* As in place_result. */
    const char *constraint; /* With PLACE_MEMBER_OF: what the closest worker fails. */
    const char *pool;       /* That of the closest worker, or NULL. */
    const char *empty_zone; /* Has a worker that meets the constraints, but is lost or removed. */
    bool follows_loss;      /* That worker is lost, and not removed. */
    bool lacks_subnet;      /* No worker is available in the zones of its subnets. */
    const char *volume;
};

typedef void harm_reporter(void *context, const struct harm *harm); /* Borrows `harm`. */

/* Report what the loss of `zone` would do; or if it is NULL, the shortages that exist already.
 * Afterwards the view is good only for what_if_zone() and view_free(). */
void what_if(struct view *view, const char *zone, uint64_t now_ms, harm_reporter *reporter,
             void *context);

/* Return the name of one of the view's zones, or NULL after the last. */
const char *what_if_zone(const struct view *view, size_t index);
