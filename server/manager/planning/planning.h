/*
 * Runs the scheduler in the leader's turn, and proposes its plans. Only the files in this directory
 * use the fields of struct planning. Functions that plan or count need a ready leader.
 */
#pragma once

#include <pthread.h>
#include <stdbool.h>

#include "proto/command.pb-c.h"
#include "server/base/rng.h"
#include "server/consensus/core/turn.h"

struct dispatch;
struct managed_pool;

struct planning {
    struct core *core;
    const struct core_config *config;
    const struct turn *turn;
    struct rng *rng;
    const struct dispatch *dispatch;

    uint16_t id_counter; /* For task ids. It wraps around. */
    bool view_changed;
    uint64_t last_wall_ms;   /* Of the previous turn. */
    uint64_t schedule_at_ms; /* Wall time at which to run the scheduler even if nothing changed. */
    uint64_t reservations_at_ms; /* When to next count each pool's reservations. */
    /* The last counts (reservations.h), which other threads read. */
    pthread_mutex_t pools_lock;
    struct managed_pool *pools;
    size_t pool_count;
};

/* Borrows its arguments for the lifetime of `planning`. */
void planning_init(struct planning *planning, struct core *core, const struct core_config *config,
                   const struct turn *turn, struct rng *rng, const struct dispatch *dispatch);
void planning_fini(struct planning *planning);
/* Make the scheduler run in the leader's next turn. */
void planning_view_changed(struct planning *planning);

/* Run the scheduler if that is due, and propose its plan. */
void planning_turn(struct planning *planning);
uint64_t planning_deadline(const struct planning *planning);
/* Call when this manager has lost leadership. */
void planning_on_leadership_lost(struct planning *planning);

/* Create placements for new tasks, one for each listed worker. The caller frees the result. */
Command__Placement **planning_placements(struct planning *planning, const uint64_t *worker_seqs,
                                         size_t count);

/* Fill in a RunTask command, placing its tasks by the current view. *out_token holds their
 * reservations; *out_problem is set if it is refused. */
int planning_run_task(struct planning *planning, const Ecs__RunTaskRequest *request,
                      Command__Command *command, uint64_t *out_token,
                      Command__Problem **out_problem);

/* Return whether this is a MoveVolume, a RestoreVolume or a PlaceStandby. */
bool planning_chooses_target(const ProtobufCMessage *request);
/* For such a request, check or choose its worker and replace it with that worker's id; or set
 * *out_problem if it is refused. */
int planning_volume_target(struct planning *planning, Command__ChangeVolume *body,
                           Command__Problem **out_problem);

/* Count the reservations of each pool, if that is due. */
int reservations_turn(struct planning *planning);
void reservations_forget(struct planning *planning);
/* As core_managed_pool() and core_reservations(). Thread-safe. */
bool reservations_get(struct planning *planning, size_t index, struct managed_pool *out);
void reservations_print(struct planning *planning, struct buffer *out);
