/*
 * The per-target queues of undelivered events. For use within apply only.
 *
 * A target has a backlog only while events are queued for it, so the leader never walks idle rules
 * and schedules.
 */
#pragma once

#include "proto/events_state.pb-c.h"
#include "server/services/events/api/delivery/bus_write.h"

/* Queue a copy of an event for each target of a rule, or for a schedule's target. An event that
 * does not fit is dropped and counted. */
int backlog_add_for_rule(struct apply *a, const State__EventRule *rule, const char *event,
                         uint64_t order);
int backlog_add_for_schedule(struct apply *a, const State__Schedule *schedule, const char *event);

/* Update the backlogs after targets changed, so that queued events go to the new targets. */
int backlog_update_for_rule(struct apply *a, const State__EventRule *rule);
int backlog_update_for_schedule(struct apply *a, const State__Schedule *schedule);

/* Drop the backlog of a removed target. */
int backlog_drop(struct apply *a, uint64_t target_seq);

/* Read a target's oldest invocation. *out is NULL if there is none. The caller frees *out. */
int backlog_oldest(struct txn *txn, uint64_t target_seq, State__Invocation **out);

/* Remove an invocation and update the counts of its backlog, which the caller must store. */
int backlog_remove(struct apply *a, State__TargetBacklog *backlog,
                   const State__Invocation *invocation);
/* Write back a backlog that is in the tables, or delete it if it is empty. */
int backlog_store(struct apply *a, State__TargetBacklog *backlog);
