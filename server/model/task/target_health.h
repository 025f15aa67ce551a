/*
 * A task's overall health according to its load balancers.
 */
#pragma once

#include "proto/state.pb-c.h"

/* Return NONE if the task is not a target, UNHEALTHY if any of its targets is, HEALTHY if all are,
 * and otherwise UNKNOWN. */
State__HealthState targets_health(const State__TaskStatus *status);
