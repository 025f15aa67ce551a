/*
 * A job is what the leader does to invoke a target: one RunTask, one HTTP request, or one batch of
 * log lines. Queues, topics and the bus need no job, because apply sends to them.
 */
#pragma once

#include "proto/events_state.pb-c.h"
#include "server/base/list.h"
#include "server/services/events/api/targets/http_call.h"
#include "server/services/events/api/targets/rights.h"
#include "server/services/events/api/targets/target.h"

struct job_runner;

struct job {
    struct list link;              /* Used by the job's current holder. */
    struct job_runner *job_runner; /* The runner that executes it. */
    enum target_kind kind;
    uint64_t target_seq;
    char *source_arn;
    Command__Attempt **attempts; /* One for each of its invocations, with no outcome yet. */
    size_t n_attempts;
    size_t bytes; /* Total size of their events. */

    ProtobufCMessage *request; /* RunTask or PutLogEvents. */
    struct http_call http;     /* This and the next two fields are for an API destination. */
    char *method, *body;
};

/* A target's state while its invocations are scanned, within one transaction. */
struct invoking {
    struct target_rights rights;
    enum target_kind kind;
    const char *error_code; /* If set, every invocation is refused with this code and `error`. */
    char *error;
    State__ApiDestination *destination;
    State__EventConnection *connection;
};

/* Borrows its arguments. Call invoking_fini() on `out` even after a failure. */
int invoking_read(struct txn *txn, const State__Settings *settings,
                  const State__TargetBacklog *backlog, struct invoking *out);
void invoking_fini(struct invoking *invoking);

/* Start an attempt. If it needs a job, it is added to *job, which is created if it is NULL.
 * Otherwise *out_ended is set to the attempt with its outcome, and the caller frees it. */
int invoking_begin(const struct invoking *invoking, const State__Invocation *invocation,
                   uint64_t wall_ms, struct job **job, Command__Attempt **out_ended);

/* The outcome of a job. */
struct job_end {
    Command__AttemptOutcome outcome;
    const char *error_code, *error; /* NULL if it was delivered. */
    uint64_t retry_after_ms;
};

/* Copy that outcome into an attempt. */
void attempt_end(Command__Attempt *attempt, const struct job_end *end);

void job_free(struct job *job); /* Accepts NULL. */
