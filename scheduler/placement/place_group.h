/*
 * place() for callers within the scheduler, which have pointers into the view.
 */
#pragma once

#include "scheduler/placement/place.h"
#include "scheduler/view/demand.h"
#include "scheduler/view/placement_rules.h"
#include "scheduler/view/view_internal.h"

struct place_group {
    struct cluster *cluster; /* NULL: it has no workers. */
    /* NULL: standalone. The service is in flight until the token is released. */
    struct service *service;
    struct deployment *deployment; /* NULL: standalone. */
    struct task_group *task_group; /* For standalone tasks, or NULL. */
    const struct need *need;
    const struct rules *rules;
    uint64_t seed; /* For the strategy `random`. */
    size_t count;
    uint64_t now_ms;    /* Whether a deployment avoids a worker depends on the time. */
    bool only_avoided;  /* Use only avoided workers. */
    bool never_avoided; /* Never fall back to avoided workers. */
};

/* Build a group for tasks of a deployment. now_ms is also the seed. */
struct place_group place_group_of(struct deployment *deployment, uint64_t now_ms, size_t count);

void place_group(struct view *view, const struct place_group *group, struct place_result *out);
