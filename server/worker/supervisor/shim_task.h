/*
 * The state of a task and its supervisor's decisions: which container to start, when to stop the
 * others, when to give up waiting, and what to report.
 *
 * The supervisor's loop passes in events (a child's exit, a stop request, the time), and the task
 * acts through its containers (container.h).
 */
#pragma once

#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "proto/limits/ecs.h"
#include "proto/supervise.pb-c.h"
#include "server/base/scope.h"

struct shim_task;

/* Takes ownership of `spec`. The caller frees the result. */
struct shim_task *shim_task_new(Supervise__Spec *spec);
void shim_task_free(struct shim_task *task);

/* Call when `cais task up` has exited. Uses what it prepared, or stops the task with the reason
 * that it recorded. */
void shim_task_prepared(struct shim_task *task);

/* Update the report with the task's current ports on the worker's address, if it has any. */
void shim_task_refresh_public(struct shim_task *task);

/* Start each container whose dependencies are met. If the task is stopping, stop each container
 * that no running one depends on, and the log router once it has read their lines. */
void shim_task_advance(struct shim_task *task);

/* Stop the task at the agent's request. Idempotent. */
void shim_task_stop(struct shim_task *task);

/* Kill all containers now, and start no more. Copies `reason`. */
void shim_task_kill(struct shim_task *task, const char *reason);

/* Call for each exited child before it is reaped. `code` is the exit status, or 128 + n for signal
 * n. */
void shim_task_exited(struct shim_task *task, pid_t pid, int code);

/* List the children that may be reaped while an OCI runtime is running. Others may be processes
 * that it is starting, which must stay zombies until it has reported their pids. Fills `out` and
 * returns the count, or 0 if all may be reaped. */
enum { SHIM_TASK_CHILDREN = 2 * LIMIT_CONTAINERS };
size_t shim_task_children(const struct shim_task *task, pid_t out[SHIM_TASK_CHILDREN]);

/* Run health checks and send SIGKILL when due. Returns the milliseconds until the next call is
 * needed, or -1. */
int shim_task_tick(struct shim_task *task);

/* List the descriptors to poll: the containers' output, OOM events and log router connections, and
 * the Service Connect proxy's output. Fills `out` and returns the count. */
enum { SHIM_TASK_POLLS = 5 * LIMIT_CONTAINERS + 1 };
size_t shim_task_poll(const struct shim_task *task, struct pollfd out[SHIM_TASK_POLLS]);

/* Copy containers' output to their logs, and read OOM events. */
void shim_task_read_logs(struct shim_task *task);

/* Handle the operators' requests that have arrived at this socket (control.h). */
void shim_task_read_requests(struct shim_task *task, int socket);

/* Return whether no container is running and none will be started. */
bool shim_task_is_finished(const struct shim_task *task);

/* Mark the task STOPPED. Call when it is finished and no descendant is left. */
void shim_task_end(struct shim_task *task);

/* Return the state to write to disk. Valid until the next call. */
const Supervise__State *shim_task_state(struct shim_task *task);

/* Whether the state changed since the last call. */
bool shim_task_has_changed(struct shim_task *task);

SCOPED(struct shim_task *, shim_task_free);
