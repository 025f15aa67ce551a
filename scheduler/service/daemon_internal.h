/*
 * Shared by the files daemon*.c.
 */
#pragma once

#include "scheduler/placement/place.h"
#include "scheduler/service/daemon.h"

/* Return whether the worker should have a task of the service, regardless of capacity. */
bool daemon_matches(const struct view *view, struct service *service, const struct worker *worker);

/* Check whether the worker has capacity for the daemon's task, in addition to its missing tasks of
 * older daemons. */
enum place_reason daemon_fits(const struct view *view, struct service *service,
                              struct worker *worker);

/* Return whether the worker is being vacated but still has tasks of other services. The daemon's
 * task stays until they are gone. */
bool daemon_stays(const struct worker *worker);
