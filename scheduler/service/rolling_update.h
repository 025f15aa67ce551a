/*
 * The arithmetic of a rolling update: how many tasks to start and to stop now, and whether it is
 * complete. Pure.
 *
 * The primary deployment grows while the older ones, taken together, shrink.
 *   upper = floor(desired * maximum percent / 100)  limits tasks desired RUNNING, of all revisions
 *   lower = ceil(desired * minimum percent / 100)   limits how many healthy old tasks may stop
 * Each step relies only on the current state, not on other steps of the same turn.
 *
 * An exclusive service never has more tasks than desired, including those that are stopping, so one
 * may always be stopped to make way for its successor.
 *
 * After a failed rollout nothing is started, and old tasks are only stopped above the desired
 * count.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* Tasks by phase. */
struct deploy_count {
    uint32_t pending;
    uint32_t running;
    uint32_t stopping;
    uint32_t unproven; /* Running tasks that are not healthy yet. */
};

enum deploy_rollout {
    DEPLOY_IN_PROGRESS,
    DEPLOY_DONE,
    DEPLOY_FAILED,
};

struct deploy_now {
    uint32_t desired_count;
    uint32_t minimum_percent; /* Above 100 counts as 100. */
    uint32_t maximum_percent; /* Below 100 counts as 100. */
    struct deploy_count primary;
    struct deploy_count older;   /* The tasks to replace: older revisions, and leaving tasks. */
    enum deploy_rollout rollout; /* The primary deployment's state. */
    bool exclusive;
};

struct deploy_next {
    uint32_t start;
    uint32_t stop_surplus; /* Surplus tasks of the primary deployment. */
    uint32_t stop_old_pending;
    uint32_t stop_old_running; /* Stop unhealthy ones first. */
    bool stuck;                /* The percentages allow neither starts nor stops. */
    bool complete;             /* The rollout has just become complete. */
    bool steady;               /* As desired, and nothing is starting or stopping. */
};

void deploy_decide(const struct deploy_now *now, struct deploy_next *out);
