/*
 * Replaces unhealthy tasks.
 *
 * Unhealthy tasks usually have a common cause: they are overloaded, or a shared dependency is down.
 * Replacing them all at once would leave none to serve, and would put the whole load on the first
 * few replacements. So a tenth of a service's tasks, and at least one, is replaced at a time: about
 * what a service can normally spare. The next batch follows when the load balancers have evaluated
 * all started tasks, and none follows while they report nothing.
 *
 * A task is stopped once it has a replacement. The replacement need not be healthy; otherwise a
 * service with a common cause would be left with tasks that are never restarted. Only unhealthy
 * tasks are stopped this way, so the number of healthy tasks does not drop.
 *
 * Without load balancers, a task leaves as soon as its own checks fail (view_task.leaving), and the
 * rolling update stops it once it has a healthy successor. If the successors keep failing until no
 * more may start, the tasks beyond the desired count are stopped here.
 */
#pragma once

#include "scheduler/plan.h"
#include "scheduler/view/view_internal.h"

/* Counts of a service's tasks, including those that are being replaced as unhealthy. */
struct unhealthy_now {
    uint32_t desired_count;
    uint32_t count;     /* All tasks that are not stopping. */
    uint32_t unhealthy; /* Unhealthy tasks that still need a replacement. */
    /* Tasks that are not RUNNING yet, not evaluated yet, or in their grace period. */
    uint32_t undecided;
    uint32_t replaced; /* Unhealthy tasks whose replacements are being started. */
    bool starts;       /* More tasks are about to start. */
};

struct unhealthy_next {
    uint32_t replace; /* Start replacements for this many tasks. */
    uint32_t stop;    /* Stop this many of `replaced`. */
};

void unhealthy_decide(const struct unhealthy_now *now, struct unhealthy_next *out);

/* Append the moves and stops for this deployment's unhealthy tasks. `starts` means that more of its
 * tasks are about to start. Returns the cost (scheduler/schedule.h). */
uint32_t unhealthy_replace(struct view *view, struct deployment *deployment, uint32_t desired_count,
                           bool starts, uint64_t now_ms, struct plan *plan);
