/*
 * The leader's side of the workers' calls, as the core's turn sees it. Only the files in this
 * directory use the fields of struct dispatch.
 */
#pragma once

#include <stdatomic.h>

#include "server/consensus/core/turn.h"
#include "server/manager/dispatch/leases.h"
#include "server/manager/dispatch/sessions.h"
#include "server/system/log.h"

struct change;
struct clock_vote;

/* A worker's call gets NOT_LEADER if its command is not applied within this time. */
enum { DISPATCH_APPLY_MS = 3000 };

struct worker_timeouts {
    uint64_t started_ms, checked_ms;
    /* When a worker last reconnected late during a mass reconnect; 0 if none has. */
    uint64_t straggled_ms;
    atomic_bool has_backlog; /* Set by the RPC thread, and cleared by each check. */
    uint64_t backlog_ms;     /* When a check last found it set; 0 if none has. */
    bool more;               /* More workers are silent than could be marked lost at once. */
    uint64_t since_ms;       /* When `more` became true. */
    /* Until this time, workers that have not reconnected to this leader are not lost; 0 if there is
     * no grace period. */
    uint64_t return_until_ms;
    bool is_stored; /* The disk records that the grace period is active. */

    struct peak late;                /* How late checks have been. */
    uint64_t cautious_until_ms;      /* Until then, unanswered probes prove nothing. */
    uint64_t zone_cautious_until_ms; /* The same, unless a whole zone is silent. */
    size_t probed_seq;               /* The worker that was last considered for a probe. */
    bool is_rapid;                   /* Checks are more frequent, because a machine is suspected. */
    size_t urgent_seq;               /* Like probed_seq, for urgent probes. */
};

/* Sessions whose Pull is waiting for its turn to be answered (pulls.h). */
struct pull_queue {
    struct list sessions;
    uint64_t budget;   /* How many may be answered now. */
    uint64_t since_ms; /* When `budget` was last updated. */
};

/* Reports that wait for room in the log (reports.h). */
struct report_queue {
    struct list rpcs;
    size_t proposed_tasks; /* In reports that are proposed but not applied. */
};

/* Calls that wait for a new leader (leader_calls.h). */
struct leader_calls {
    struct list rpcs; /* Oldest first. */
    uint64_t term;    /* dispatch_leader_term() in the last turn. */
};

/* On a follower: the last answers to its routine probes (machine_probes.h). */
struct probe_history {
    struct probe_answer {
        uint64_t at_ms, round_trip_ms;
    } * answers; /* Indexed by worker seq. */
    size_t count;
};

struct dispatch {
    struct core *core;
    const struct core_config *config;
    const struct turn *turn;

    struct sessions sessions;
    size_t connected; /* Number of connected workers, as last counted. */
    size_t awaited;   /* How many of those have not reconnected to this leader yet. */
    struct worker_timeouts timeouts;
    struct pull_queue pulls;
    struct report_queue reports;
    struct leases leases;
    struct leader_calls leader_calls;
    struct probe_history history;
    struct log_quota old_workers; /* Refusals of their registrations. */
};

/* Borrows its arguments for the lifetime of `dispatch`. */
void dispatch_init(struct dispatch *dispatch, struct core *core, const struct core_config *config,
                   const struct turn *turn);
/* Return how many connected workers have not reconnected to this leader yet. */
size_t dispatch_awaited(const struct dispatch *dispatch);
/* Return whether more workers are connected than can reconnect at once. */
bool dispatch_has_crowd(const struct dispatch *dispatch);

/* Add the clocks of workers that keep calling, except those that share a voter's address. */
void dispatch_add_clocks(const struct dispatch *dispatch, struct clock_vote *vote);

/* Make each worker register again at its next Pull. */
void dispatch_register_again(struct dispatch *dispatch);

/* Handle the calls in `arrived`, a list of struct rpc. Takes ownership of them. */
int dispatch_accept(struct dispatch *dispatch, struct list *arrived);
/* Update the session, if any, that is affected by a change of the command at `index`. */
int dispatch_changed(struct dispatch *dispatch, uint64_t index, const struct change *change);
int dispatch_turn(struct dispatch *dispatch);
uint64_t dispatch_deadline(const struct dispatch *dispatch);

/* Call when this manager has become a ready leader. */
int dispatch_lead(struct dispatch *dispatch);
/* Call when this manager has lost leadership, or stops. */
void dispatch_lose(struct dispatch *dispatch);
