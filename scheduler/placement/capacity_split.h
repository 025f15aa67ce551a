/*
 * Capacity provider strategies: distribute the tasks of a service or a RunTask over pools of
 * workers.
 *
 * First one pool gets its base; the rest is split by weight. Existing tasks are counted, so the
 * proportions hold as tasks come and go. If a pool has no capacity, its tasks wait and do not go to
 * another pool.
 */
#pragma once

#include "scheduler/placement/place_group.h"

struct stop_candidate;

/* Replace the shares with a copy of `to`. */
void shares_set(struct view *view, struct shares *shares, const struct view_share *to,
                size_t count);

/* Call place_group() for each pool's part, and combine the results under one token. Without shares,
 * any worker outside Fargate's pools may be used. */
void place_by_shares(struct view *view, const struct place_group *group,
                     const struct shares *shares, struct place_result *out);

/* Return how many of the deployment's missing tasks belong in this pool. */
uint32_t share_missing(const struct deployment *deployment, uint32_t pool);

/* Move `wanted` tasks from overfull pools to the front of the list; the others keep their order.
 * All tasks must belong to `primary`. Does nothing if `primary` is NULL. */
void share_sort_stops(const struct deployment *primary, struct stop_candidate *tasks, size_t count,
                      size_t wanted);
