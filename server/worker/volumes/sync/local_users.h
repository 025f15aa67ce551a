/*
 * Finds the tasks on this machine that use a shared volume, from their directories. This includes
 * tasks that are stopping, and those that the managers have given up as lost.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/supervise.pb-c.h"

/* Return whether a task that has not STOPPED mounts the volume. Also true if that cannot be ruled
 * out because a file is unreadable. `dir` is the worker's directory. */
bool volume_is_used_here(const char *dir, const char *volume);

/* Call `each` once for every such task that mounts any of the volumes. Return false if some may be
 * missing because a file is unreadable. */
bool volume_each_user(const char *dir, char *const *volumes, size_t count,
                      void (*each)(void *context, const Supervise__Spec *spec), void *context);

/* Like volume_is_used_here(), except for tasks that give the volume this size limit. */
bool volume_has_other_limit_here(const char *dir, const char *volume, uint64_t limit);

/* The same, except for this task. It also counts those that have the volume as a host path. */
bool volume_has_other_user_here(const char *dir, const char *volume, const char *task_id);
