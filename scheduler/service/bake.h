/*
 * The bake time of a rolling deployment: it stays in progress for a while after it has replaced all
 * tasks, so that its alarms can still make it fail. Only the leader's view knows when the time
 * began, so it begins again with a new leader.
 */
#pragma once

#include "scheduler/view/view_internal.h"

/* Call when the deployment has replaced all tasks. Returns whether it must wait before it is
 * complete; then its service is queued for the end of that time. */
bool bake_goes_on(struct view *view, struct deployment *deployment, uint64_t now_ms);
