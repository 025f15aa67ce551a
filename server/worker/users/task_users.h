/*
 * Decides whether a task's containers get their own user ids, so that their root has no privileges
 * on the host, or use the host's ids.
 *
 * They use the host's ids if the definition requests something that a user namespace cannot have:
 *
 *   networkMode, pidMode, ipcMode host; privileged
 *   devices, and capabilities that only work for the host's root
 *   systemControls                  older kernels expose few of them in such network namespaces
 *   a user or group id above 65535
 *   a host or EFS volume on a file system without id-mapped mounts
 */
#pragma once

#include <stdint.h>

#include "proto/supervise.pb-c.h"

struct task_users {
    int namespace_fd; /* User namespace descriptor (user_namespace.h); 0: the host's ids. */
    uint32_t first;   /* The host id of the containers' root. */
};

/* Open the user namespace of a task whose images have been pulled. Call in the task's directory.
 * Release *out with task_users_close(). -EUSERS: no id range is free. */
int task_users_open(const Supervise__Spec *spec, struct task_users *out);
void task_users_close(struct task_users *users);

/* Release the ids of a stopped task, if it has any. `dir` is the worker's directory. */
int task_users_release(const Supervise__Spec *spec, const char *dir);

/* Test everything that containers with their own users need. Return NULL, or the reason why this
 * worker cannot have them, which the caller frees. `dir` is the worker's directory, which may not
 * exist yet. Changes nothing. Thread-safe. */
char *task_users_unavailable_reason(const char *dir);
