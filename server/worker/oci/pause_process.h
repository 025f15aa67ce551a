/*
 * The pause process of a task whose containers share processes or memory (pidMode or ipcMode
 * `task`). It is PID 1 of their PID namespace, where it reaps orphans, and owns their IPC
 * namespace. Its root directory is the tmpfs that they use as /dev/shm. It lives until the task
 * stops, even if containers exit earlier.
 *
 *   cais hold FIRST_ID MIB USERS     starts it, prints its pid and exits
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/supervise.pb-c.h"
#include "server/worker/users/task_users.h"

/* Whether the task needs a pause process. */
bool pause_process_is_needed(const Supervise__Spec *spec);

/* Start the pause process in the task's user namespace. It becomes a child of the nearest
 * subreaper, and carries the task's marker (process_kill_marked). Returns NULL and its pid, or an
 * error message that the caller frees. */
char *pause_process_start(const Supervise__Spec *spec, const struct task_users *users,
                          uint32_t *out_pid);

/* Return the path of its namespace `name`, such as "pid" or "ipc". The caller frees the result. */
char *pause_process_path(uint32_t pause_pid, const char *name);

/* Mount the pause process's root directory on `target` in the caller's mount namespace. The caller
 * must be single-threaded. */
int pause_process_mount_shm(uint32_t pause_pid, const char *target);

/* Entry point of `cais hold`. */
int pause_process_main(int argc, char **argv);
