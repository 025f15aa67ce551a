/*
 * The long-polling Pulls from workers to the leader, and when they are answered.
 *
 * A worker gets its orders immediately while few workers have any. Above a certain rate, workers
 * are queued, and each gets more orders in one response, which costs less than many responses.
 */
#pragma once

#include "server/manager/dispatch/dispatch.h"

/* Park this worker's Pull until there are orders, or answer it if it has missed some. Takes
 * ownership of `rpc`. */
void pulls_accept(struct dispatch *dispatch, struct session *session, struct rpc *rpc);

/* Record that the command at `index`, which is being applied, placed a task on the worker or
 * stopped one. */
void pulls_add_order(struct dispatch *dispatch, struct session *session, uint64_t index,
                     uint64_t task_seq);

/* If the worker's Pull has reached its deadline, answer it, with no orders if there are none. */
int pulls_heartbeat(struct dispatch *dispatch, struct session *session);

/* Answer the worker's waiting Pull, if any, with only this outcome. */
void pulls_end(struct dispatch *dispatch, struct session *session, Worker__Outcome outcome);

/* Answer as many queued workers as the rate allows. */
int pulls_turn(struct dispatch *dispatch);

/* Make the next pulls_heartbeat() answer the waiting Pull, if any, so that the agent calls. */
void pulls_expire(const struct dispatch *dispatch, struct session *session);
