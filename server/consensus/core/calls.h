/*
 * API calls inside the core. Each waits here for a leader, for its read to be linearizable or for
 * its write to be applied, and is then answered or refused.
 *
 * Only CALLS_WINDOW_BYTES of client writes are in flight at a time, which keeps turns short enough
 * for heartbeats and workers. The others wait in a fair queue, and are throttled if they wait too
 * long or the queue is too large. On the leader, each follower counts as one caller.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "proto/command.pb-c.h"
#include "server/base/list.h"
#include "server/consensus/core/call.h"

struct core;

enum {
    CALLS_WINDOW_BYTES = 1 << 20,
    CALLS_WAIT_MS = 2000, /* Leaves an admitted write half of LIMIT_API_TIMEOUT_MS. */
    CALLS_WAITING_BYTES = 64 << 20,
};

struct calls {
    struct fair_queue waiting; /* Writes that do not fit in the window. */
    size_t admitted_bytes;
    struct list parked;   /* Calls that wait for a leader to be known or ready. */
    struct list reading;  /* Calls for the next ReadIndex round. */
    struct list rounds;   /* Rounds in progress. */
    struct list applying; /* Calls to answer once call->index is applied here. */
    /* Operator calls that wait for a change of members or leader (member_changes.c). */
    struct list managing;
    size_t count;
    uint64_t checked_ms; /* When deadlines were last checked. */
    uint64_t known_leader;
    uint64_t doubted_ms; /* When known_leader last changed, or calls_doubt_leader() named it. */
};

/* Reads that share one ReadIndex round. */
struct read_round {
    struct list link;
    uint64_t round;
    uint64_t index;
    uint64_t term;
    struct list calls;
};

/* Accept newly arrived calls, a list of struct call. */
void calls_accept(struct core *core, struct list *arrived);
/* Queue a call, or answer it immediately if it is a stale read or there are too many calls. */
void calls_add(struct core *core, struct call *call);
/* Call after each applied entry, so that a forwarded write collects its response before a later
 * entry removes what it describes. */
void calls_applied(struct core *core, uint64_t index);
/* Move waiting calls on: into the log, to the leader, or to a ReadIndex round. Answer those that
 * are ready or have timed out. */
int calls_turn(struct core *core);
void calls_leadership(struct core *core); /* Call when the leader, term or readiness changed. */
/* Call if the peer says that it does not lead, or if its responses may have been lost. If it is the
 * known leader, overload no longer explains why the current calls are late. */
void calls_doubt_leader(struct core *core, uint64_t peer);
/* Finish all calls, because the core is stopping. */
void calls_stop(struct core *core);
void calls_requeue_reads(
    struct core *core); /* After a failed turn, put its reads back in the queue. */
/* Run a turn of a core that a full disk has shut down: calls wait until they time out. */
void calls_shut_turn(struct core *core);
uint64_t calls_deadline(const struct core *core);
/* After the commit, call `done` for each answered call. */
void calls_complete(struct core *core);
/* Take a call that has had no effect off its list, and route it again in the next turn. */
void call_requeue(struct core *core, struct call *call);
/* Let a write that was applied in this turn collect its response. */
void call_collect(struct core *core, struct call *call, const Command__CommandResult *result);
/* Answer with this outcome after the commit, or refuse with this problem. */
void call_finish(struct core *core, struct call *call, enum call_outcome outcome);
/* Takes ownership of `problem`. */
void call_refuse(struct core *core, struct call *call, Command__Problem *problem);
