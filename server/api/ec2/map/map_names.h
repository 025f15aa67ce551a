/*
 * The host names of services' members (server/model/task/member.h) in the network map's layout.
 *
 * A name exists from its member's first task until the service is INACTIVE. Its address is that of
 * the task's interface with awsvpc, and otherwise the worker's, where the task's ports are.
 */
#pragma once

#include "server/api/state/apply_internal.h"

/* Call when a task is added or its status changes. `before` is NULL for a new task. */
int map_update_name(struct apply *a, const State__Task *task, const State__TaskStatus *before,
                    const State__TaskStatus *after);

/* Call when a service becomes INACTIVE. */
int map_remove_names(struct apply *a, uint64_t service_seq);
