/*
 * The timers of rules and schedules. For use within apply only.
 *
 * Timers are sorted by due time, so the leader checks only the first. A run advances its timer in
 * the same command that creates its invocations, so it happens exactly once.
 */
#pragma once

#include "proto/events_state.pb-c.h"
#include "server/services/events/api/delivery/bus_write.h"

/* Restart the timer, or stop it if `runs` is false. The leader plans the first run. *timing belongs
 * to a record that the caller stores, and is allocated if NULL. `group` is "" for a rule. */
int timer_reset(struct apply *a, State__Timing **timing, bool runs, const char *group,
                const char *name);

/* Remove the timer, if there is one. `timing` may be NULL. */
int timer_stop(struct apply *a, State__Timing *timing);

int apply_run_timers(struct apply *a, const Command__RunTimers *body);
