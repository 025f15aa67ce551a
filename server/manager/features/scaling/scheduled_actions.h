/*
 * Finds the scheduled actions of Application Auto Scaling that are due (server/cron/schedule.h).
 *
 * Each scheduled time runs once, whichever manager leads. If several were missed while there was no
 * leader, the action runs only for the last one.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "proto/command.pb-c.h"
#include "server/base/scope.h"
#include "storage/env/env.h"

struct scheduled_actions; /* Caches when each action is next due. */

struct scheduled_actions *scheduled_actions_new(void);
void scheduled_actions_free(struct scheduled_actions *actions);

/* Runs on any thread. `wall_ms` is since the epoch. *out is sorted by time; the caller frees it and
 * each command in it. */
int scheduled_actions_find_due(struct scheduled_actions *actions, struct env *env, uint64_t wall_ms,
                               Command__RunScheduledAction ***out, size_t *out_count);

SCOPED(struct scheduled_actions *, scheduled_actions_free);
