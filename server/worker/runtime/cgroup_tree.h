/*
 * The control groups of a task with OCI containers: the same path below every controller's mount
 * point, with child groups created by the OCI runtime and the containers.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

/* Send SIGKILL to all processes in these groups. Returns their number; repeat until it is 0. */
size_t cgroup_tree_kill(const char *path);

/* Return a lower bound on the number of OOM kills in these groups. */
uint64_t cgroup_tree_oom_kills(const char *path);

/* Remove the groups, if any, children first. Returns -EBUSY if one has processes. */
int cgroup_tree_remove(const char *path);
