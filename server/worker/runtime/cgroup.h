/*
 * A control group (cgroup) for each task, where the machine and our rights allow it: limits cpu and
 * memory of all its processes together, and lists them reliably.
 *
 * Works with cgroup v1 (cpu and memory controllers), hybrid systems, and v2. All tasks are below a
 * group `cais`. In v1 that group is within the agent's own, so the agent's limits hold for its
 * tasks, too. In v2 a group that holds processes cannot have child groups with limits, and systemd
 * does not restart a service whose group has such children, so `cais` is at the root of the tree.
 * An agent that is not root can use its own group alone (systemd: Delegate=yes) if no other process
 * is in it; it then moves itself into a child group.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "proto/base/scope.h"

enum {
    CGROUP_DIRS_MAX = 2,       /* Version 1 has one directory for each controller. */
    CGROUP_PERIOD_US = 100000, /* Of cpu quotas; the kernel's default. */
};

/* The group below which tasks get theirs. */
struct cgroup_base {
    bool unified; /* cgroup v2: only dirs[0] is used. */
    size_t dir_count;
    char *dirs[CGROUP_DIRS_MAX]; /* v1: of the cpu controller, then of memory. */
    char *path; /* The group below each mount point; NULL: it differs by controller. */
};

/* 0: no limit. */
struct cgroup_limits {
    uint32_t cpu;        /* Hard, in cpu units: 1,024 a core. */
    uint32_t cpu_weight; /* The share when cores are short, in cpu units. */
    uint64_t memory_bytes;
};

/* Find where groups can be made. `shared`: at the same path below all controllers, as OCI runtimes
 * need it; in v1 that is the root of each. Gives *out, which is empty on failure. -ENOENT: no
 * controllers; -EACCES, -EROFS: not ours to use; -EBUSY: the group has other processes. */
int cgroup_base_find(struct cgroup_base *out, bool shared);
void cgroup_base_fini(struct cgroup_base *base);

/* Make a task's group and set its limits. Gives *out_count directories, each to be freed. On
 * failure nothing is left. */
int cgroup_make(const struct cgroup_base *base, const char *task_id,
                const struct cgroup_limits *limits, char *out_dirs[CGROUP_DIRS_MAX],
                size_t *out_count);

/* The quota for a hard limit in cpu units. */
int64_t cgroup_quota_us(uint32_t cpu);

/* Whether swap can be limited in this group of the memory controller. */
bool cgroup_counts_swap(const char *dir);

/* Move the calling process, which must have one thread, into the group. */
int cgroup_join(const char *dir);

/* fork() with the child in the group from the start. -1: impossible here, as with v1; fork, and
 * call cgroup_join() in the child. With v2, joining takes a hundred times as long as this. */
pid_t cgroup_fork(const char *dir);
pid_t cgroup_fork_into(int dir_fd);

/* How many processes of the group the kernel killed at its memory limit; 0 if unknown. */
uint64_t cgroup_oom_kills(const char *dir);

/* SIGKILL to all processes of the group. Returns their number. */
size_t cgroup_kill(const char *dir);

/* cgroup_kill() that spares one process. */
size_t cgroup_kill_but(const char *dir, pid_t but);

/* Remove empty groups of tasks that are older than this. Returns how many. (While a task starts,
 * its group is empty for a moment.) */
size_t cgroup_sweep(const struct cgroup_base *base, uint64_t older_than_s);

/* Remove a group. -EBUSY: it has processes. Fine if there is no such group. */
int cgroup_remove(const char *dir);
