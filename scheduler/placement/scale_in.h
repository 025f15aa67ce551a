/*
 * Chooses which tasks to stop, so that the remaining ones satisfy the placement strategies.
 *
 * Each task is taken from the spread attribute value with the most tasks (the fullest zone if there
 * are no strategies), and within that from the worker with the most tasks. With binpack it is taken
 * from the worker with the most free resources, so that the others stay full. On a worker, tasks
 * that are not RUNNING go first, then the newest (highest seq).
 */
#pragma once

#include "scheduler/placement/strategy_order.h"
#include "scheduler/view/view_internal.h"

/* A task that may be stopped. The other fields are private to shrink_order(). */
struct stop_candidate {
    const struct task *task;
    uint64_t node;
    uint64_t level;
    size_t rank;
};

/* Sort `tasks` into the order in which to stop them. `staying` is a deployment whose tasks remain
 * but also count towards zones and workers, or NULL. */
void shrink_order(const struct view *view, const struct order *order, struct stop_candidate *tasks,
                  size_t count, const struct deployment *staying);

/* Sort by the service's cais:stop-first tag, if it has one, but keep tasks that are not RUNNING
 * first. STOP_FIRST_FULLEST prefers the worker with the most tasks. */
void shrink_order_by_tag(enum service_stop_first first, struct stop_candidate *tasks, size_t count);
