/*
 * What shared volumes and members change for the tasks that a service already has.
 */
#pragma once

#include "scheduler/plan.h"
#include "scheduler/view/view_internal.h"

/* Add a wait for each held task or member whose worker is lost, and for each held task whose worker
 * is being drained. */
void tied_add_waits(const struct view *view, const struct service *service, struct waits *waits);

/* If a move or a restore has locked a volume of a service without members: stop the tasks that use
 * it, add the wait and return true. Nothing else may then be planned for the service. */
bool tied_stop_for_lock(struct view *view, struct service *service, struct plan *plan,
                        struct waits *waits);

/* Return whether the task stays as it is while its worker is lost. Apply has the same rule
 * (server/api/volumes/policy.h). */
bool tied_outlasts_loss(const struct view *view, const struct task *task);
