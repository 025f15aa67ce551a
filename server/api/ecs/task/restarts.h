/*
 * What Docker's restart policies (server/model/task/restart_rule.h) mean for a service: a task that
 * has ended for good is not replaced, and a restart in place counts as a failure.
 */
#pragma once

#include "server/api/ecs/task/apply.h"

enum task_ending {
    ENDING_REPLACED,
    ENDING_COMPLETED, /* Its program has exited with 0. */
    ENDING_ABANDONED, /* It has failed or lost its machine, and has no restart left. */
};

/* Classify a service's task that stops by itself. */
int restarts_find_ending(struct apply *a, const State__Task *task,
                         const Command__TaskReport *report, const State__TaskStatus *after,
                         enum task_ending *out);

/* Lower the desired count for a task that has begun to stop, and is not to be replaced. */
int restarts_retire(struct apply *a, const State__Task *task, enum task_ending ending);

/* Get whether a running task's program has failed and was restarted since the stored status. */
int restarts_find_failure(struct apply *a, const struct task_pair *pair,
                          const Command__TaskReport *report, bool *out);
