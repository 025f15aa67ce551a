/*
 * place() for callers within the scheduler, which have pointers into the view.
 */
#pragma once

#include "scheduler/placement/place.h"
#include "scheduler/view/demand.h"
#include "scheduler/view/in_flight.h"
#include "scheduler/view/placement_rules.h"
#include "scheduler/view/view_internal.h"

struct flight;

struct place_group {
    struct cluster *cluster; /* NULL: it has no workers. */
    /* NULL: standalone. The service is in flight until the token is released. */
    struct service *service;
    struct deployment *deployment; /* NULL: standalone. */
    struct task_group *task_group; /* For standalone tasks, or NULL. */
    const struct need *need;
    const struct rules *rules;
    struct volume_set volumes; /* Borrowed. */
    /* If set, only the zones are used whose element is at most zone_tasks_max. */
    const uint32_t *zone_tasks;
    uint32_t zone_tasks_max;
    uint64_t seed; /* For the strategy `random`. */
    size_t count;
    uint64_t now_ms;    /* Whether a deployment avoids a worker depends on the time. */
    bool only_avoided;  /* Use only avoided workers. */
    bool never_avoided; /* Never fall back to avoided workers. */
};

/* Build a group for tasks of a deployment. now_ms is also the seed. */
struct place_group place_group_of(struct deployment *deployment, uint64_t now_ms, size_t count);

/* Create the flight and the result for the group's first task. */
struct flight *place_start_flight(struct view *view, const struct place_group *group,
                                  struct place_result *out);

/* Place one more of the group's tasks on a worker that can take it. *flight starts as NULL. */
static inline void place_hold(struct view *view, const struct place_group *group,
                              struct worker *worker, struct flight **flight,
                              struct place_result *out)
{
    if (!*flight)
        *flight = place_start_flight(view, group, out);
    flight_hold(*flight, worker);
    out->workers[out->placed++] = worker->seq;
    out->unplaced--;
}

/* Append `one` to `all`, and free `one`. */
void place_result_merge(struct view *view, struct place_result *all, struct place_result *one);

void place_group(struct view *view, const struct place_group *group, struct place_result *out);
