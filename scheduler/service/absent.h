/*
 * Services with absent tasks: those of a lost worker, which may still return within its grace time
 * (server/api/ecs/task/lost.h).
 *
 * An absent task is in the phase VIEW_TASK_STOPPING, but its deployment does not count it as such.
 * So it is replaced, and the service becomes steady, as if the task had stopped.
 */
#pragma once

#include "scheduler/placement/scale_in.h"
#include "scheduler/plan.h"

/* Plan to give up absent tasks that would not be needed if they returned, so that they delay no
 * deployment or deletion. Returns whether there are any. */
bool absent_stop_unneeded(struct view *view, struct service *service, struct plan *plan);

/* Count the absent tasks whose workers have registered again, and are about to report them. */
uint32_t absent_count_returning(const struct service *service);

/* Count the deployment's *spare* tasks: those above the desired count that only wait for their
 * flapping worker to become stable. They do not keep the service from being steady. */
uint32_t absent_count_spares(const struct deployment *deployment, uint32_t desired_count);

/* Choose up to `surplus` of a deployment's tasks to stop after absent ones have returned: the
 * newest, but none whose work the others cannot take over yet. Moves them to the front of `tasks`,
 * and returns their number. */
uint32_t absent_choose_surplus(struct stop_candidate *tasks, size_t count, uint32_t surplus);
