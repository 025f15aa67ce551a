/*
 * Handles workers that do not respond but still have tasks.
 *
 * The managers declare a silent worker lost after a while. Its standalone and absent tasks stay
 * until its grace time is over, and those of a service with the tag cais:lost-after until that time
 * is. Then the worker is declared lost again (command.LoseWorkers), which stops those tasks. The
 * same happens for tasks that were ordered to stop, since the worker cannot report that they did.
 *
 * A zone's workers are all due at about the same time. So that they neither fill the log nor hold
 * up their tasks' replacements, only one such command is in flight, with about PLAN_TASKS_MAX
 * tasks.
 */
#pragma once

#include "scheduler/plan.h"
#include "scheduler/view/view_internal.h"

/* Interval between checks, and how long silent workers have to contact a new leader. */
#define SILENT_CHECK_MS 1000u
#define SILENT_GRACE_MS 5000u

/* Append the workers to be declared lost. Returns when to call again; PLAN_NEVER: no need. */
uint64_t silent_workers(struct view *view, uint64_t now_ms, struct plan *plan);

/* Call when this manager loses leadership, so that silent workers get SILENT_GRACE_MS again when it
 * next leads. */
void silent_reset(struct view *view);
