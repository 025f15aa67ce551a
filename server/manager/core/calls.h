/*
 * Calls of the API within the core: each waits here for a leader, for its read to be linearizable
 * or for its write to be applied, and is answered or refused.
 *
 * Only CALLS_WINDOW_BYTES of clients' writes are under way at a time, which keeps turns short
 * enough for heartbeats and workers. The others wait in a fair queue, and are throttled if they
 * wait too long or too many do. At the leader, each follower counts as one caller.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "proto/base/list.h"
#include "proto/command.pb-c.h"
#include "server/manager/core/call.h"

struct core;

enum {
    CALLS_WINDOW_BYTES = 1 << 20,
    CALLS_WAIT_MS = 2000, /* Leaves an admitted write half of LIMIT_API_TIMEOUT_MS. */
    CALLS_WAITING_BYTES = 64 << 20,
};

struct calls {
    struct fair_queue waiting; /* Writes for which the window has no room. */
    size_t admitted_bytes;
    struct list parked;   /* Calls that wait for a leader to be known or ready. */
    struct list reading;  /* Calls for the next ReadIndex round. */
    struct list rounds;   /* Rounds under way. */
    struct list applying; /* Calls to answer once call->index is applied here. */
    struct list managing; /* The operator's calls, until members or leader have changed
                             (member_changes.c). */
    size_t count;
    uint64_t checked_ms; /* When deadlines were last looked at. */
    uint64_t known_leader;
};

/* Reads that share one ReadIndex round. */
struct read_round {
    struct list link;
    uint64_t round;
    uint64_t index;
    uint64_t term;
    struct list calls;
};

/* Take calls that have arrived: a list of struct call. */
void calls_take(struct core *core, struct list *arrived);
/* Let a call wait, or answer it at once: a stale read, or one call too many. */
void calls_add(struct core *core, struct call *call);
/* Hand waiting calls on: into the log, to the leader, or to a ReadIndex round. Answer those that
 * are ready, and those whose time is up. */
int calls_turn(struct core *core);
void calls_leadership(struct core *core); /* Leader, term or readiness changed. */
/* End all calls, for good. */
void calls_stop(struct core *core);
void calls_unanswer(struct core *core); /* The turn failed: its reads wait again. */
/* The turn of a core that a full disk has shut: calls wait, until their time is up. */
void calls_shut_turn(struct core *core);
uint64_t calls_deadline(const struct core *core);
/* After the commit: call `done` of each answered call. */
void calls_hand_back(struct core *core);
/* This write was applied in this turn: let it collect its answer. */
void call_collect(struct core *core, struct call *call, const Command__CommandResult *result);
/* Answer with this outcome, after the commit; or refuse with this problem. */
void call_finish(struct core *core, struct call *call, enum call_outcome outcome);
void call_refuse(struct core *core, struct call *call, Command__Problem *problem); /* Takes it. */
