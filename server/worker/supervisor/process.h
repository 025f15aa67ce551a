/*
 * Identifies and signals processes that are not children of this one.
 *
 * A pid may be reused once its process has exited. So a process is identified by its pid and start
 * time, and is only signalled through a pidfd. The pidfd is opened before the start time is
 * checked, so the signal reaches the process that the check saw.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/* Get the process's start time, in clock ticks since boot. Returns -ESRCH if it does not exist. */
int process_start_time(pid_t pid, uint64_t *out);

/* Open a close-on-exec pidfd for the process with this pid and start time. The caller closes
 * *out_fd. Returns -ESRCH if the process has exited. */
int process_open(pid_t pid, uint64_t start_time, int *out_fd);

/* Send SIGKILL to all other processes that were started with this NAME=VALUE in their environment.
 * Returns their number; repeat until it is 0. */
size_t process_kill_marked(const char *marker);

/* Kill descendants until none is left. Call in a subreaper, which inherits orphaned descendants. */
void process_kill_descendants(void);
