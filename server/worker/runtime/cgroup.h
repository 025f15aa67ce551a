/*
 * A control group (cgroup) for each task, where the host and privileges allow it. It limits the
 * total CPU and memory of the task's processes, and lists them reliably.
 *
 * Works with cgroup v1 (cpu and memory controllers), hybrid systems, and v2. All tasks are below a
 * group `cais`. In v1 that group is within the agent's own, so the agent's limits also apply to its
 * tasks. In v2 a group with processes cannot have child groups with limits, and systemd does not
 * restart a service whose group has such children, so `cais` is at the root of the tree. A non-root
 * agent can only use its own group (systemd: Delegate=yes), and only if no other process is in it;
 * it then moves itself into a child group.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "server/base/scope.h"

enum {
    CGROUP_DIRS_MAX = 2,       /* Version 1 has one directory for each controller. */
    CGROUP_PERIOD_US = 100000, /* Period of CPU quotas; the kernel's default. */
};

/* The parent group of the tasks' groups. */
struct cgroup_base {
    bool unified; /* cgroup v2: only dirs[0] is used. */
    size_t dir_count;
    /* v1: the cpu controller's directory, then the memory controller's. */
    char *dirs[CGROUP_DIRS_MAX];
    char *path; /* The group's path below each mount point. NULL: it differs between controllers. */
};

/* 0: no limit. */
struct cgroup_limits {
    uint32_t cpu;        /* Hard limit in CPU units (1,024 per core). */
    uint32_t cpu_weight; /* Share under CPU contention, in CPU units. */
    uint64_t memory_bytes;
};

/* Find where groups can be created. With `shared`, use the same path below all controllers, as OCI
 * runtimes require; in v1 that is the root of each. Release *out with cgroup_base_fini(); it is
 * empty on failure. -ENOENT: no controllers; -EACCES, -EROFS: no permission; -EBUSY: the group has
 * other processes. */
int cgroup_base_find(struct cgroup_base *out, bool shared);
void cgroup_base_fini(struct cgroup_base *base);

/* Create a task's group and set its limits. The caller frees each of the *out_count paths. Leaves
 * nothing behind on failure. */
int cgroup_create(const struct cgroup_base *base, const char *task_id,
                  const struct cgroup_limits *limits, char *out_dirs[CGROUP_DIRS_MAX],
                  size_t *out_count);

/* Return the path of a container's group within its task's. The caller frees the result. */
char *cgroup_of_container(const char *task_group, const char *name);

/* Return the quota for a hard limit in CPU units. */
int64_t cgroup_quota_us(uint32_t cpu);

/* Whether swap can be limited in this group of the memory controller. */
bool cgroup_counts_swap(const char *dir);

/* Move the calling process, which must be single-threaded, into the group. */
int cgroup_join(const char *dir);

/* Like fork(), but the child starts in the group. Returns -1 if that is unsupported, as with v1;
 * then fork and call cgroup_join() in the child. With v2, joining is a hundred times slower than
 * this. */
pid_t cgroup_fork(const char *dir);
pid_t cgroup_fork_into(int dir_fd);

/* Make the calling process and its children, which belong to a task, the kernel's first choice when
 * the machine runs out of memory. */
void cgroup_prefer_for_oom_kill(void);

/* Return how many of the group's processes the kernel has OOM-killed, or 0 if unknown. */
uint64_t cgroup_oom_kills(const char *dir);

/* Return a task's shared memory: files on a tmpfs, System V segments and shared mappings. */
uint64_t cgroup_task_shared_bytes(const struct cgroup_base *base, const char *task_id);

struct machine_memory {
    uint64_t available_bytes; /* For tasks: within the limits of the groups above theirs. */
    uint64_t shared_bytes;    /* Of the whole machine. */
};

struct machine_memory cgroup_machine_memory(const struct cgroup_base *base);

/* Send SIGKILL to all processes in the group. Returns their number. */
size_t cgroup_kill(const char *dir);

/* Like cgroup_kill(), but spare one process. */
size_t cgroup_kill_except(const char *dir, pid_t spared_pid);

/* Remove empty task groups older than `older_than_s`, and return how many. A starting task's group
 * is briefly empty. */
size_t cgroup_sweep(const struct cgroup_base *base, uint64_t older_than_s);

/* Kill the processes in the groups that cgroup_create() made for a task, and remove the groups. For
 * a task without a spec that names them. Returns false if a group is left; then call it again. */
bool cgroup_destroy(const struct cgroup_base *base, const char *task_id);

/* Remove a group, if it exists. Returns -EBUSY if it has processes. */
int cgroup_remove(const char *dir);
