/*
 * The long-polling Pulls from workers to the leader, and when they are answered.
 *
 * A worker gets its orders immediately while few workers have any. Above a certain rate, workers
 * are queued, and each gets more orders in one response, which costs less than many responses.
 */
#pragma once

#include "server/manager/consensus/core/core_internal.h"

/* Park this worker's Pull until there are orders, or answer it if it has missed some. Takes
 * ownership of `rpc`. */
void pulls_accept(struct core *core, struct session *session, struct rpc *rpc);

/* Record that the command at `index`, which is being applied, placed a task on the worker or
 * stopped one. */
void pulls_add_order(struct core *core, struct session *session, uint64_t index, uint64_t task_seq);

/* If the worker's Pull has reached its deadline, answer it, with no orders if there are none. */
int pulls_heartbeat(struct core *core, struct session *session);

/* Answer the worker's waiting Pull, if any, with only this outcome. */
void pulls_end(struct core *core, struct session *session, Worker__Outcome outcome);

/* Answer as many queued workers as the rate allows. */
int pulls_turn(struct core *core);

/* Make the next pulls_heartbeat() answer the waiting Pull, if any, so that the agent calls. */
void pulls_expire(const struct core *core, struct session *session);
