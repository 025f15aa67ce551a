/*
 * The targets of a target group, as the tables have them now: tasks of the services that name it,
 * and what was registered by hand.
 */
#pragma once

#include "server/api/elbv2/tables.h"

/* A target that takes requests, or drains. All borrowed from the records that are read. */
struct target {
    uint64_t task_seq;   /* 0: it was registered by hand, */
    uint64_t number;     /* under this number. */
    uint64_t worker_seq; /* The task's, or the one that was registered; 0: it is an address. */
    const char *address; /* "": its machine is gone. */
    uint32_t port;
    uint64_t drain_until_ms;           /* 0: it does not drain. */
    const State__TargetHealth *health; /* NULL: nobody has said anything yet. */
};

/* Tells targets of one group apart for good (balancer.Target.number): a task's seq, or the number
 * of one that was registered by hand, with the highest bit set. */
#define TARGET_BY_HAND (UINT64_C(1) << 63)
uint64_t target_number(const struct target *target);

/* Whether cross-zone load balancing is off, so that nodes prefer the targets of their own zone. */
int targets_are_zonal(struct txn *txn, const State__TargetGroup *group, bool *out);

/* The target's zone; NULL: it is an address, and counts as in every zone. *worker caches the last
 * worker that was read: NULL at first, and the caller's to free. *out borrows from it. */
int target_zone(struct txn *txn, const struct target *target, State__Worker **worker,
                const char **out);

/* Each of them, in no order. `each` returns what walks return (render.h). */
int targets_read(struct txn *txn, const State__TargetGroup *group,
                 int (*each)(void *context, const struct target *target), void *context);
