/*
 * Stops the tasks of workers that must be empty by a deadline, such as the end of their drain
 * timeout.
 *
 * Draining replaces tasks before it stops them, and leaves standalone tasks alone. Eviction stops
 * all tasks at once, regardless of the minimum percent, and they are then replaced like lost tasks.
 */
#pragma once

#include "scheduler/plan.h"
#include "scheduler/view/view_internal.h"

/* Maximum tasks per call. */
#define EVICT_TASKS_MAX 16384u

/* Append the stops that are due. Returns when to call again: now_ms if tasks remain, or PLAN_NEVER
 * if none are pending. */
uint64_t evict_tasks(struct view *view, uint64_t now_ms, struct plan *plan);
