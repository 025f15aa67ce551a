/*
 * Sequences tasks that write to the same volumes. A task starts only after the tasks that were told
 * to stop before it, and can write to its volumes, have stopped. Two tasks that are both meant to
 * run may write concurrently, because their user asked for that.
 *
 * This sits between the agent and the runtime and does no I/O: the agent's orders and the runtime's
 * events pass through it. A waiting task is PENDING, with a reason that names the other task. If
 * that task survives SIGKILL for too long, the waiting task fails to start, and the managers place
 * it on another worker.
 *
 * A task that clients find through DNS is removed from DNS as soon as it is told to stop, and keeps
 * serving for a few seconds until clients have noticed.
 *
 * After a restart, a task counts as stopping until the managers have confirmed that it should run.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/scope.h"
#include "server/worker/runtime/runtime.h"

struct sequencer;

/* Borrows `runtime` until sequencer_free(). */
struct sequencer *sequencer_new(struct runtime *runtime);
void sequencer_free(struct sequencer *sequencer);

/* Set the time. Call before reading a turn's events. */
void sequencer_turn(struct sequencer *sequencer, uint64_t steady_ms, uint64_t wall_ms);

/* Return when the next turn is due even if nothing happens, or UINT64_MAX for never. */
uint64_t sequencer_deadline_ms(const struct sequencer *sequencer);

/* As in runtime_ops. Pass a response's stops before its starts. */
void sequencer_start(struct sequencer *sequencer, const Worker__Assignment *assignment,
                     const Ecs__RegisterTaskDefinitionRequest *definition,
                     const struct given_secrets *secrets);
Command__TaskReport *sequencer_next(struct sequencer *sequencer);

/* As in runtime_ops, but delayed by `after_ms`. The task counts as stopping immediately. */
void sequencer_stop(struct sequencer *sequencer, const char *task_id, uint32_t after_ms);

/* Record that the task will be told to stop once its load balancers have drained it. Others wait
 * for it as if it were stopping, without a timeout. */
void sequencer_drain(struct sequencer *sequencer, const char *task_id);

/* Record that the runtime has adopted a running task and, with `is_stopping`, is stopping it. */
void sequencer_adopt(struct sequencer *sequencer, const char *task_id,
                     const Ecs__RegisterTaskDefinitionRequest *definition, const char *member_name,
                     bool is_stopping);

/* Call once the managers have listed all tasks that should run, and all others were told to
 * stop. */
void sequencer_confirm_adopted(struct sequencer *sequencer);

SCOPED(struct sequencer *, sequencer_free);
