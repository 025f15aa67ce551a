/*
 * Flights: changes that were planned but not yet applied. Until its token is released, a flight
 * reserves capacity on workers and blocks further planning for its service.
 */
#pragma once

#include "scheduler/view/view_internal.h"

struct flight {
    uint64_t token;
    uint64_t also;                 /* Another flight that is released with this one; 0: none. */
    uint64_t service_seq;          /* 0: standalone. */
    struct need need;              /* The need of each task. */
    struct task_group *task_group; /* For standalone tasks, or NULL. */
    struct worker **workers;       /* One for each task; not freed during the flight. */
    size_t count;
    size_t cap;
};

/* Start a flight. `need` is what each task needs, or NULL to reserve no capacity. The result is
 * valid until the flight is released. */
struct flight *flight_begin(struct view *view, struct service *service, const struct need *need);

/* Set the task group of standalone tasks. Call before flight_hold(). */
void flight_join(struct flight *flight, struct task_group *task_group);

/* Release flight `also` together with flight `token` and those chained to it. Both must exist,
 * or `also` is 0. */
void flight_chain(struct view *view, uint64_t token, uint64_t also);

/* Reserve capacity for another task on a worker. */
void flight_hold(struct flight *flight, struct worker *worker);
