/*
 * The rules of apply for tasks with shared volumes, and for members. They do nothing below
 * LEVEL_VOLUMES. The scheduler's side is scheduler/service/tied.h.
 */
#pragma once

#include "proto/member.pb-c.h"
#include "server/api/ecs/task/apply.h"

/* Keyed by service seq and number. */
extern const struct record_table member_slot_table;

/* Set *out_refusal if the task's member has a live task, or its volumes rule out the worker. */
int tied_check(struct apply *a, const struct placing *placing, const Command__Placement *placement,
               const State__Worker *worker, const char **out_refusal);

/* Get whether the worker takes the task although it drains, because a move of a volume that holds
 * the task there has failed (volume.Volume.resumes). */
int tied_resumes(struct apply *a, const struct placing *placing,
                 const Command__Placement *placement, const State__Worker *worker, bool *out);

/* Refuse the command unless it is this member's turn to stop. Above the desired count, the next
 * higher member must have stopped. Otherwise a healthy member stops only if all are healthy. */
int tied_check_stop(struct apply *a, const State__Service *service, uint64_t task_seq);

/* Record a new task in its member's slot, and in the copies of its volumes. */
int tied_place(struct apply *a, const struct placing *placing, const State__Task *task,
               const State__Worker *worker);

/* Set *out_stays if the task must not be given up although its worker is lost; it is then marked as
 * silent. */
int tied_lose(struct apply *a, const struct task_pair *pair, const State__Worker *worker,
              bool *out_stays);
