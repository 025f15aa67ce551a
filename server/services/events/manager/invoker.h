/*
 * Decides which invocations are attempted when. It holds the leader's state of what is in progress
 * and of what the tables do not show yet.
 *
 * Each target works through its backlog independently. An invocation waits while an earlier one for
 * the same resource is in progress or will be retried; for queues, topics and log groups, while any
 * earlier one is. Half of the job slots are reserved for first attempts of targets that have no job
 * in progress, so that stalled targets cannot take them all.
 *
 * It uses no socket and no clock: the time is passed to each call. Not thread-safe.
 */
#pragma once

#include "proto/events_state.pb-c.h"
#include "server/services/events/manager/job.h"

struct invoker;

enum {
    INVOKER_JOBS = 128,      /* Concurrent jobs per kind of target. */
    INVOKER_TARGET_JOBS = 8, /* Concurrent jobs per target. */
};

struct invoker *invoker_new(void);
void invoker_free(struct invoker *invoker); /* Accepts NULL. Jobs remain owned by their holders. */

/* Start what is due, appending the new jobs to `jobs`. The caller owns them, even on failure. This
 * is nearly free if no backlog has changed and nothing has finished or become due. */
int invoker_scan(struct invoker *invoker, struct txn *txn, const State__Settings *settings,
                 const State__Bus *bus, uint64_t wall_ms, struct list *jobs);

/* Return when to scan again if nothing else happens, or UINT64_MAX for never. */
uint64_t invoker_next_ms(const struct invoker *invoker);

/* Report that a job has finished, and take ownership of it. If `end` is NULL, its outcome is
 * unknown, so the same attempts are repeated shortly. */
void invoker_ended(struct invoker *invoker, struct job *job, const struct job_end *end,
                   uint64_t wall_ms);

/* Return a command with as many finished attempts as fit, or NULL if there are none. The caller
 * frees it. Call invoker_report_applied() once the tables show that command, and only then call
 * this again. */
Command__EndInvocations *invoker_report(struct invoker *invoker);
void invoker_report_applied(struct invoker *invoker, const Command__EndInvocations *report);

SCOPED(struct invoker *, invoker_free);
