/*
 * Tasks of ECS services as load balancer targets.
 *
 * Apply stores the targets in the task's own record (state.TaskStatus.targets), so tasks need no
 * registration and none can be left behind. A task has targets while it is RUNNING, in the target
 * groups of its own deployment. When it is asked to stop, its targets drain first. The worker gets
 * the stop only after the leader has reported the end of the drain (command.ReportTargets).
 *
 * Target changes are reported in the service's events, aggregated over all tasks of a command.
 */
#pragma once

#include "server/api/ecs/task/apply.h"
#include "server/api/state/apply_internal.h"

/* Add the task's targets when it starts to serve, and remove them when it stops. task_change()
 * calls this for every change, before `after` is stored. */
int task_targets_update(struct apply *a, const struct task_pair *pair, State__TaskStatus *after);

/* Start draining a task that was asked to stop. Set the state DEACTIVATING and drain_until_ms in
 * `after`, unless there is nothing to drain. *out_notify is true if the worker must be notified: of
 * the stop, or of the drain because other tasks may have to wait for this one
 * (worker/volumes/sequencer.h). */
int task_targets_drain(struct apply *a, const struct task_pair *pair, State__TaskStatus *after,
                       bool *out_notify);

/* Return whether a task with targets is unhealthy, according to its load balancers or its container
 * health checks. The health functions are in task/apply_targets.c. */
bool task_is_unhealthy_target(const State__TaskStatus *status);
/* Get ECS's stopped reason for an unhealthy task, with or without targets. *out is unchanged if the
 * task is not unhealthy. The string is valid until the command ends. */
int task_unhealthy_reason(struct apply *a, const State__TaskStatus *status, const char **out);
/* Set *out to whether the task is within its service's healthCheckGracePeriodSeconds. */
int task_in_grace(struct apply *a, const struct task_pair *pair, bool *out);
/* If the task is unhealthy and past its grace period, add service events and count a deployment
 * failure, once each time it becomes unhealthy. Call this before `after` is stored. */
int task_evaluate_health(struct apply *a, const struct task_pair *pair, State__TaskStatus *after);

/* Shorten the drains of the worker's tasks so that they end by `by_ms`. */
int task_targets_shorten_drain(struct apply *a, uint64_t worker_seq, uint64_t by_ms);

/* Add the service events collected during the command. This is the command's last step. */
int task_targets_add_events(struct apply *a);
