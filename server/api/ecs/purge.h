/*
 * Removal of deleted services and clusters. They stay as INACTIVE for PURGE_AFTER_MS, and then a
 * timer removes their records.
 *
 * The state change log and the event bus may still name a record that is gone.
 */
#pragma once

#include "server/api/state/timers.h"

#define PURGE_AFTER_MS (UINT64_C(30) * 24 * 60 * 60 * 1000)

/* The `owner` of the timer. The values are stored. */
enum purged { PURGED_SERVICE, PURGED_CLUSTER };

/* Call when a record becomes INACTIVE. */
int purge_later(struct apply *a, enum purged kind, uint64_t seq);

int purge_fire(struct apply *a, const struct state_timer *timer); /* TIMER_PURGE */
