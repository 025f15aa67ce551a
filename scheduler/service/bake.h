/*
 * The bake time of a rolling deployment: it stays in progress for a while after it has replaced all
 * tasks, so that its alarms can still fail it. Only the leader's view knows when the bake time
 * started, so a new leader restarts it.
 */
#pragma once

#include "scheduler/view/view_internal.h"

/* Call when the deployment has replaced all tasks. Returns whether it must still wait; if so, its
 * service is queued for the end of the bake time. */
bool bake_is_pending(struct view *view, struct deployment *deployment, uint64_t now_ms);
