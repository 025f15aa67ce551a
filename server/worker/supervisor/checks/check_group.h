/*
 * The control group of a container's health check. A check may start processes in their own process
 * groups and sessions, and orphan them to the container's PID 1. All of them stay in this group, so
 * they can be killed.
 *
 * The group is in the cgroup v2 tree. On a v2-only host, the OCI runtime puts each process into the
 * container's group, and must be told to use the group CHECK_GROUP below it. On a hybrid host,
 * runtimes do not touch the v2 tree, and what they start stays in the runtime's own group.
 */
#pragma once

#include <stdbool.h>
#include <sys/types.h>

#include "proto/supervise.pb-c.h"

#define CHECK_GROUP "cais-check"

/* Create or open the group. Returns a descriptor that the caller closes, or -1 if the host has no
 * cgroup v2. The group is removed with the task's other groups (cgroup_tree.h). */
int check_group_open(const Supervise__Spec *spec, const Supervise__Container *container);

/* Whether the OCI runtime must be told to use CHECK_GROUP. */
bool check_group_is_inner(void);

/* Send SIGKILL to all processes in the group except `spared_pid` (0: none). Ignores a group of
 * -1. */
void check_group_kill(int group, pid_t spared_pid);
