/*
 * Runs the scheduler in the leader's turn, and proposes its plans. Only the files in this directory
 * use the fields of struct planning. Functions that take the core need a ready leader.
 */
#pragma once

#include <stdbool.h>

#include "proto/command.pb-c.h"

struct core;
struct managed_pool;

struct planning {
    bool view_changed;
    uint64_t schedule_at_ms; /* Wall time at which to run the scheduler even if nothing changed. */
    uint64_t reservations_at_ms; /* When to next count each pool's reservations. */
    /* The last counts (reservations.h), guarded by the core's status lock. */
    struct managed_pool *pools;
    size_t pool_count;
};

void planning_fini(struct planning *planning);
/* Make the scheduler run in the leader's next turn. */
void planning_view_changed(struct planning *planning);

/* Run the scheduler if that is due, and propose its plan. */
void planning_turn(struct core *core);
uint64_t planning_deadline(const struct core *core);
/* Call when this manager has lost leadership. */
void planning_on_leadership_lost(struct core *core);

/* Create placements for new tasks, one for each listed worker. The caller frees the result. */
Command__Placement **planning_placements(struct core *core, const uint64_t *worker_seqs,
                                         size_t count);

/* Fill in a RunTask command, placing its tasks by the current view. *out_token holds their
 * reservations; *out_problem is set if it is refused. */
int planning_run_task(struct core *core, const Ecs__RunTaskRequest *request,
                      Command__Command *command, uint64_t *out_token,
                      Command__Problem **out_problem);

/* Return whether this is a MoveVolume or a RestoreVolume. */
bool planning_chooses_target(const ProtobufCMessage *request);
/* For such a request, check or choose its worker and replace it with that worker's id; or set
 * *out_problem if it is refused. */
int planning_volume_target(struct core *core, Command__ChangeVolume *body,
                           Command__Problem **out_problem);

/* Count the reservations of each pool, if that is due. */
int reservations_turn(struct core *core);
void reservations_forget(struct core *core);
