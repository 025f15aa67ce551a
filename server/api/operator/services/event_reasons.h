/*
 * Finds the reasons for a service's trouble in its events. Only they have the cause that a worker
 * reported, such as a program's last line.
 */
#pragma once

#include "server/api/render.h"

struct task_failures {
    /* The search. */
    uint64_t deployment_seq; /* 0: any. */
    uint64_t since_ms;
    bool only_newest;

    /* The result. */
    uint32_t count;
    char *newest; /* Its event, or NULL. The caller frees it. */
    uint64_t newest_ms;
};

/* Find the events of tasks that stopped by themselves, failed to start or became unhealthy.
 * Interruptions (server/model/task/interruption.h) are not failures. */
int events_find_failures(struct txn *txn, uint64_t service_seq, struct task_failures *failures);

/* Find the scheduler's reason for not starting tasks, since the last steady state. The caller frees
 * *out, which is untouched if there is none. */
int events_find_obstacle(struct txn *txn, uint64_t service_seq, char **out);

/* Return an event without its ids, ARNs and boilerplate. The caller frees the result. */
char *event_gist(const char *message);
