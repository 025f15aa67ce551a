/*
 * Compares a service's desired state with the observed one, and plans the difference.
 */
#pragma once

#include "scheduler/plan.h"
#include "scheduler/view/view_internal.h"

/* Append what to do for the service, and queue it for when it must be checked again. Returns the
 * cost in schedule()'s units, at least 1. */
uint32_t reconcile(struct view *view, struct service *service, uint64_t now_ms, struct plan *plan);
