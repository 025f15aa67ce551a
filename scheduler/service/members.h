/*
 * Plans a service with the tag cais:members (docs/reference/members.md).
 *
 * Each number below the desired count has at most one task that is not STOPPED. A member without a
 * task is started at once. A healthy member is stopped, for a deployment, a drain, a rebalancing or
 * the move of its volume, only while all others are healthy. The percentages play no part.
 */
#pragma once

#include "scheduler/placement/place.h"
#include "scheduler/plan.h"
#include "scheduler/view/view_internal.h"

/* A member that needed this many tasks in quick succession gets the primary deployment, even if it
 * is not its turn: a service that fails on its old revision could otherwise never be fixed. */
enum { MEMBER_RESTARTS_MAX = 3 };

/* Append at most one start or stop, and add to `waits`. *out_unplaced says why a member that may
 * run anywhere has no worker. Return whether the service has exactly the members that it should. */
bool members_reconcile(struct view *view, struct service *service, uint64_t now_ms,
                       struct plan *plan, struct waits *waits, struct place_result *out_unplaced);
