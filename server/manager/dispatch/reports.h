/*
 * Puts workers' task reports into the log. Reports that arrive together are proposed together,
 * because they update the same services and counts.
 *
 * Every other write waits behind what is in the log, so only a limited number of tasks is proposed
 * at a time, and further reports are queued. A worker that is reconnecting bypasses the queue,
 * because it sends no heartbeat until its reports are answered.
 */
#pragma once

#include "server/manager/dispatch/dispatch.h"

/* Add a Report to the queue or to this turn's list, or answer it immediately if it has nothing new
 * or is too large. Takes ownership of `rpc`. */
int dispatch_report_add(struct dispatch *dispatch, const struct session *session, struct rpc *rpc,
                        struct list *reports);

/* Propose the turn's list, which is emptied, and as much of the queue as there is room for. */
void dispatch_report(struct dispatch *dispatch, struct list *reports);

/* Return whether there is room for a queued report. */
bool reports_are_due(const struct dispatch *dispatch);

/* Drop a worker's queued reports, because it has reconnected or is lost. Applied afterwards, they
 * would undo newer reports, or show a dead machine's tasks as running. */
void reports_drop_queued(struct dispatch *dispatch, uint64_t worker_seq);

/* Answer the queued reports with NOT_LEADER. */
void reports_abandon(struct dispatch *dispatch);
