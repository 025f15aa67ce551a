/*
 * What apply does with the tasks of a lost worker (docs/reference/failure-detection.md).
 *
 * Until the worker's grace time ends, a service's RUNNING task is *absent*: its desired status is
 * STOPPED, so it gets no traffic and is replaced, but its worker is not ordered to stop it. A
 * worker that returns reports all its tasks before it pulls orders, and that report revives it. A
 * standalone task is only marked as silent. Volumes, members, leases and the tag cais:lost-after
 * have rules of their own, which take precedence.
 *
 * In a lab that imitates AWS, an absent task stays a target until its health checks fail, and is
 * never revived.
 *
 * The scheduler's side is scheduler/service/absent.h.
 */
#pragma once

#include "server/api/ecs/task/apply.h"

/* Give up the tasks of a lost worker, except those that may still wait for it. */
int lost_tasks_update(struct apply *a, const State__Worker *worker, const char *reason);

/* Give up all tasks of a worker, except exclusive ones, which stay until their leases expire. */
int lost_tasks_give_up(struct apply *a, const State__Worker *worker, const char *reason);

/* Count the standalone tasks that remain only because of the worker's grace time. */
int lost_tasks_in_grace(struct apply *a, const State__Worker *worker, uint32_t *out);

/* Decide on an absent task that its worker reports as running. It goes on if maximumPercent allows
 * one more task; otherwise *out_must_stop is set, and the worker must be notified. `after` is the
 * status that the caller will store. */
int lost_task_return(struct apply *a, const struct task_pair *pair, State__TaskStatus *after,
                     bool *out_must_stop);

/* Clear the service's has_returned if no surplus task is left. Call when it is steady. */
int lost_tasks_settle(struct apply *a, struct loaded *service);
