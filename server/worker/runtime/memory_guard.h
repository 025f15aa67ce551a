/*
 * Stops a task that fills the machine's memory with shared memory: files on a tmpfs, /dev/shm and
 * System V segments. The kernel's OOM killer does not count these for a process, and killing one
 * does not free them, so it would go on to kill other tasks and Cais itself.
 *
 * Control groups cannot limit only this kind of memory, and a task without a hard limit may use all
 * that is free. So a thread polls, the more often the less is available, and evicts the task
 * (eviction.h) while there is still memory to do that with.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/worker/runtime/cgroup.h"

/* Return whether tasks that have `shared_bytes` together may add no more beyond their
 * reservations. */
bool memory_guard_is_low(uint64_t available_bytes, uint64_t shared_bytes);

/* Watch the tasks of the worker in `dir`. Borrows both arguments until it is closed. Returns NULL
 * if there are no control groups. */
struct memory_guard *memory_guard_open(const char *dir, const struct cgroup_base *cgroups);

/* `guard` may be NULL. */
void memory_guard_close(struct memory_guard *guard);
