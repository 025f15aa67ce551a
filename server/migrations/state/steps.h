/*
 * Converts the tasks that were stored below level 3 to the compact layout (records.h, lists.h).
 *
 * Each AdvanceQueues converts a few hundred, newest first. The position is in a timer, so any
 * leader continues. In between, every task can be read and changed in the form that it has.
 */
#pragma once

#include "server/api/state/timers.h"

/* Call when the level is raised to LEVEL_COMPACT_TASKS or beyond. */
int task_migration_begin(struct apply *a);

/* Convert more tasks when the TIMER_TASKS fires. */
int task_migration_resume(struct apply *a, const struct state_timer *timer);
