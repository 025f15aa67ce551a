/*
 * Places tasks on the workers that have their shared volumes (docs/reference/volumes.md).
 *
 * With `hold`, all tasks go to one worker, their *home*, or wait for it. With `prefer`, each worker
 * that has a copy gets one task of the deployment, and the other tasks are placed as usual, so that
 * a service with many tasks is still spread.
 */
#pragma once

#include "scheduler/placement/place_group.h"

struct home {
    struct worker *worker; /* NULL: the volumes have no copy yet, or `is_blocked`. */
    bool is_blocked;       /* No task can start now, for the reason in `wait`. */
    struct view_wait wait; /* Borrows the volume's name from the view. */
};

/* Find the home of a held task of the group. Whether it has capacity is not checked. */
struct home home_find(const struct view *view, const struct place_group *group);

/* The same, but it is also blocked if another service may create one of the group's new volumes on
 * another worker first. */
struct home home_foresee(const struct view *view, const struct place_group *group);

/* Place as many of the group's tasks on this worker as fit. */
void home_place(struct view *view, const struct place_group *group, const struct shares *shares,
                struct worker *worker, struct place_result *out);

/* Like place_by_shares(), but use the workers that have a copy first. Tasks are neither placed nor
 * counted as unplaced while the service's own stopping task keeps them from such a worker. */
void home_place_preferring(struct view *view, const struct place_group *group,
                           const struct shares *shares, struct place_result *out);

/* Place held standalone tasks, which mount `volume_count` volumes, including new ones. They go to
 * one worker, unless all those are in the pool. Tasks that it cannot run are unplaced. */
void home_place_standalone(struct view *view, const struct place_group *group, size_t volume_count,
                           const struct shares *shares, struct place_result *out);

/* Return whether one of the service's tasks on the worker is stopping. `service` may be NULL. */
bool home_is_being_freed(const struct worker *worker, const struct service *service);
