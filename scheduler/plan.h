/*
 * The scheduler's result: a list of items, each of which becomes one command.
 *
 * Items are independent: the scheduler's guarantees hold whichever of them are applied, and in
 * whatever order. The proposer adds ids of tasks and events, and the time.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "scheduler/service/traffic_shift.h"
#include "scheduler/service/waits.h"

/* Maximum tasks per item. Its command is applied in one step, which must not block the leader for
 * long. */
#define PLAN_TASKS_MAX 250u

#define PLAN_NEVER UINT64_MAX

enum plan_kind {
    PLAN_START, /* command.PlaceTasks */
    PLAN_STOP,  /* command.StopTasks */
    PLAN_MOVE,  /* command.MoveTasks */
    PLAN_LOSE,  /* command.LoseWorkers; seqs are workers. */
    PLAN_NOTE,  /* command.NoteService */
};

struct plan_item {
    enum plan_kind kind;
    uint64_t token; /* For view_release(), once the command was applied or refused. */
    uint64_t service_seq;

    /* PLAN_START: the tasks' deployment. PLAN_NOTE: a deployment that has completed, or 0. */
    uint64_t deployment_seq;
    /* PLAN_START: a worker for each task. PLAN_STOP: tasks. PLAN_NOTE: ending deployments with no
     * tasks left. */
    uint64_t *seqs;
    size_t count;
    uint32_t member; /* PLAN_START: as in struct view_task. A member is started alone. */
    char *reason; /* PLAN_STOP: the tasks' stop reason, "Scaling activity initiated by (deployment
                   * ecs-svc/N)". PLAN_MOVE: a service event, or "". */

    char **events; /* PLAN_NOTE: service events, oldest first. */
    size_t event_count;
    bool steady;            /* PLAN_NOTE: the new state.Service.steady, maybe unchanged. */
    bool gone;              /* PLAN_NOTE: a draining service has no task left. */
    uint32_t desired_count; /* PLAN_NOTE: new count of a DAEMON service. */
    uint64_t healthy_seq;   /* PLAN_NOTE: a deployment with a task that became healthy; 0: none. */
    bool shifts; /* PLAN_NOTE: `shift` is the traffic shift's next state after `from_step`. */
    struct shift_next shift;
    uint32_t from_step;
    bool sets_waits; /* PLAN_NOTE: `waits` replaces the service's. */
    struct waits waits;
    bool needs_all_members; /* PLAN_STOP: as in command.StopTasks. */
};

/* All zeroes is an empty plan. */
struct plan {
    struct plan_item *items;
    size_t count;
    size_t cap;
    uint64_t next_wakeup_ms; /* The latest time to call schedule() again, or PLAN_NEVER. */
};

void plan_fini(struct plan *plan);

/* Append an item with these values and all other fields zero. The result is valid until the next
 * call. */
struct plan_item *plan_add(struct plan *plan, enum plan_kind kind, uint64_t service_seq,
                           uint64_t token);

/* Add a service event to a PLAN_NOTE. Takes ownership of `text`. */
void plan_item_add_event(struct plan_item *item, char *text);

static inline void plan_fini_scoped(struct plan *plan)
{
    plan_fini(plan);
}
