/*
 * The current targets of a target group: the tasks of the services that use it, and manually
 * registered targets.
 */
#pragma once

#include "server/api/elbv2/tables.h"

/* A HealthCheckPort with which nodes send no checks. Targets are as healthy as their tasks. */
#define CHECKED_BY_TASK "task"
bool group_is_checked_by_task(const State__TargetGroup *group);

/* A target that is serving or draining. All pointers borrow from the records being read. */
struct target {
    uint64_t task_seq;   /* 0 for a manually registered target. */
    uint64_t number;     /* The number of a manually registered target. */
    uint64_t worker_seq; /* The task's worker or the registered one; 0 for an IP target. */
    const char *address; /* Empty if the machine is gone. */
    uint32_t port;
    uint64_t drain_until_ms;           /* 0 unless draining. */
    const State__TargetHealth *health; /* NULL until the first health report. */
    /* With CHECKED_BY_TASK: the task is starting or unhealthy, and `health` is its own. */
    bool is_unready;
};

/* target_number() permanently identifies a target within its group (balancer.Target.number): the
 * task's seq, or a manually registered target's number with this bit set. */
#define TARGET_MANUAL_BIT (UINT64_C(1) << 63)
uint64_t target_number(const struct target *target);

/* Set *out to whether cross-zone load balancing is off, so that nodes prefer targets in their own
 * zone. */
int targets_are_zonal(struct txn *txn, const State__TargetGroup *group, bool *out);

/* Get the target's zone, or NULL for an IP target, which counts as in every zone. *worker caches
 * the last worker read: it starts as NULL, and the caller frees it. *out borrows from it. */
int target_zone(struct txn *txn, const struct target *target, State__Worker **worker,
                const char **out);

/* Call `each` for every target, in no particular order. It returns a walk result (render.h). */
int targets_read(struct txn *txn, const State__TargetGroup *group,
                 int (*each)(void *context, const struct target *target), void *context);
