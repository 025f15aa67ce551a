/*
 * Takes memory from a task or a node by lowering its limit, so that the machine loses none.
 *
 * What is taken is a share of the memory that was still free for it. A task's control group gets a
 * lower limit, and no more swap: the kernel drops its caches, and kills it if it needs more.
 * Processes without a group get a lower RLIMIT_DATA: their allocations fail.
 */
#pragma once

#include <stdint.h>
#include <sys/types.h>

#include "server/lab/faults/roster.h"

struct squeeze;

/* machine_bytes: what a task without a limit has, or the node. These give *out; -errno. */
int squeeze_task(const struct roster_task *task, uint64_t machine_bytes, unsigned percent,
                 struct squeeze **out);
int squeeze_node(pid_t pid, uint64_t machine_bytes, unsigned percent, struct squeeze **out);

/* By how much it could still grow when the squeeze began. */
uint64_t squeeze_left_bytes(const struct squeeze *squeeze);

/* Give the memory back. Takes squeeze. */
void squeeze_end(struct squeeze *squeeze);
