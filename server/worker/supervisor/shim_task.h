/*
 * The state of a task and its supervisor's decisions: which container to start, when to stop the
 * others, when to give up waiting, what to report.
 *
 * The supervisor's loop calls in with events (a child ended, a stop, the time); the task acts
 * through its containers (container.h).
 */
#pragma once

#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "proto/base/scope.h"
#include "proto/limits/ecs.h"
#include "proto/supervise.pb-c.h"

struct shim_task;

/* Takes spec. Gives. */
struct shim_task *shim_task_new(Supervise__Spec *spec);
void shim_task_free(struct shim_task *task);

/* `cais task up` has ended: use what it prepared, or stop the task for the reason that it left. */
void shim_task_prepared(struct shim_task *task);

/* Report at which ports of the worker's address the task is reached now, if it has such. */
void shim_task_look_at_public(struct shim_task *task);

/* Start each container whose dependencies are met. If the task stops: stop each that no running
 * container depends on, and the log router once it has read their lines. */
void shim_task_move(struct shim_task *task);

/* The agent wants the task stopped. Further calls change nothing. */
void shim_task_stop(struct shim_task *task);

/* Call for each child that has ended, before it is reaped. code: exit status, 128 + n for signal
 * n. */
void shim_task_exited(struct shim_task *task, pid_t pid, int code);

/* The children that may be reaped while an OCI runtime is at work. Others may be processes that it
 * is starting: they must stay zombies until the runtime has told their pids. Fills out, returns the
 * count; 0: all may be reaped. */
enum { SHIM_TASK_CHILDREN = 2 * LIMIT_CONTAINERS };
size_t shim_task_children(const struct shim_task *task, pid_t out[SHIM_TASK_CHILDREN]);

/* Do what is due: health checks, SIGKILL after a stop timeout. Returns the milliseconds until the
 * next call is needed, or -1. */
int shim_task_tick(struct shim_task *task);

/* The descriptors to poll: the containers' output, their OOM events, their connections to the
 * log router, and the output of the proxy of Service Connect. Fills out, returns the count. */
enum { SHIM_TASK_POLLS = 5 * LIMIT_CONTAINERS + 1 };
size_t shim_task_poll(const struct shim_task *task, struct pollfd out[SHIM_TASK_POLLS]);

/* Copy containers' output to their logs, and read OOM events. */
void shim_task_take_logs(struct shim_task *task);

/* Whether no container runs and none will be started. */
bool shim_task_is_over(const struct shim_task *task);

/* Make the task STOPPED. Call when it is over and no descendant is left. */
void shim_task_end(struct shim_task *task);

/* The state to write to disk. Borrowed until the next call. */
const Supervise__State *shim_task_state(struct shim_task *task);

/* Whether the state changed since the last call. */
bool shim_task_has_news(struct shim_task *task);

SCOPED(struct shim_task *, shim_task_free);
