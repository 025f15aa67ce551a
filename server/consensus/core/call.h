/*
 * An API call on its way through the core. This is the only path from the API's threads into the
 * core.
 *
 * A thread that has parsed and validated a request fills in a call and submits it. The core
 * proposes the change (on the leader), forwards the call to the leader (on a follower), or confirms
 * a read index. When the outcome is known, it calls `done` once, on the core's thread; `done` must
 * only pass the call back to its own thread. For a read, the data is visible to read transactions
 * by then, so the thread opens one and renders the response. A write's changes to deferred tables
 * may not be visible yet (visibility.h), so `collect` copies them from the core's own transaction.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/command.pb-c.h"
#include "server/base/bytes.h"
#include "server/base/fair_queue.h"
#include "server/base/list.h"
#include "server/consensus/members/member.h"

struct core;
struct txn;

enum call_outcome {
    CALL_DONE, /* `result` is set; its problem, if any, is for the user. */
    /* Nothing was done: there is no leader or no majority, or too many of the manager's own calls
     * are waiting. */
    CALL_NO_LEADER,
    /* It may or may not have been done: leadership was lost in between, or it timed out. */
    CALL_UNKNOWN,
    CALL_STALE,     /* An unconfirmed read, as the caller requested. */
    CALL_THROTTLED, /* Nothing was done, because the managers are overloaded (calls.h). */
};

struct call {
    struct list link; /* Used by the core while the call is submitted. */
    /* NULL for a read that is not an API call to this manager. */
    const struct operation *operation;
    bool write;                      /* Proposes a command; otherwise confirms a read. */
    bool stale;                      /* A read of this manager's own state is enough. */
    const ProtobufCMessage *request; /* Borrowed until `done`. For writes only. */
    /* Called on the core's thread once this write is applied, unless it was refused, to copy what
     * the response needs from the tables. May be NULL. */
    void (*collect)(struct call *call, const Command__CommandResult *result, struct txn *txn);
    void (*done)(struct call *call);
    /* For a long poll: return whether the client has disconnected. Called on the core's thread; may
     * be NULL. */
    bool (*is_abandoned)(struct call *call);
    bool in_turn; /* A read by the core itself, which sees applied changes without a commit. */
    /* A read of what this manager has applied. It waits for a commit, but not for a leader. */
    bool local;
    unsigned timeout_ms; /* 0 means LIMIT_API_TIMEOUT_MS. */
    /* Arrival time, which may be later than the start of its turn; 0 if irrelevant. */
    uint64_t wall_ms;
    const void *owner; /* Groups calls for `is_followed`; may be NULL. */
    /* Caller and size of a client's write, for the fair queue. If zeroed, the call bypasses the
     * queue. */
    struct fair_item share;

    /* Set by the core before `done`. */
    enum call_outcome outcome;
    /* Set for writes that are CALL_DONE, otherwise NULL. The submitter frees it. */
    Command__CommandResult *result;
    /* Another call of the same owner completes right after this one, so a wake-up can wait. */
    bool is_followed;

    /* Private to the core. */
    uint64_t number; /* Identifies the call while it is forwarded. */
    uint64_t to;     /* The leader that it was forwarded to. */
    uint64_t index;  /* Respond once this index is applied here. */
    uint64_t deadline_ms;
    uint64_t term;  /* The Raft term in which a membership change started. */
    uint64_t round; /* The round that members must acknowledge before it starts, or 0. */
    size_t weight;  /* Its contribution to calls.admitted_bytes. */
    bool transfers; /* Waits until another manager leads. */
};

/* Submit a call from any thread. Borrows `call` until `done`. */
void core_submit(struct core *core, struct call *call);

struct manager_count {
    uint8_t members;
    /* Those that respond to the leader, including itself. Known only on the leader. */
    uint8_t reachable;
};

/* The core's status at the end of its last turn. core_status() is thread-safe. */
struct core_status {
    uint64_t id;
    uint64_t leader; /* Manager id; 0 if unknown. */
    uint64_t term;
    uint64_t last_index;
    uint64_t commit_index;
    uint64_t applied_index; /* As visible to read transactions. */
    bool ready;             /* This manager leads and has committed an entry of its term. */
    uint32_t level;    /* The cluster's level (proto/level/level.h), as this manager knows it. */
    bool upgrading;    /* That level is too low to serve at. */
    bool disk_full;    /* At most the reserve is left. */
    bool failed_over;  /* This manager leads because it lost its predecessor. */
    bool is_clock_odd; /* This leader's wall clock differs from the majority's (core_clock.h). */
    int64_t clock_ahead_ms; /* By how much; 0 while that is not certain. */
    enum member_role role;  /* This manager's role; MEMBER_SPARE while it is not a member. */
    /* Workers that count as connected but have not reached this leader yet. */
    size_t workers_awaited;
    struct manager_count voters, standbys;
    /* Expiry of this manager's certificate, since the epoch; 0 if there is none. */
    int64_t certificate_ends_s;
    char leader_name[LIMIT_NAME_CHARS + 1]; /* "" if there is no leader or it is unknown. */
};
void core_status(struct core *core, struct core_status *out);

/* Append /metrics lines with each pool's reservations, which only the leader knows. Thread-safe. */
void core_reservations(struct core *core, struct buffer *out);

/* The interface through which other threads use a core: the functions above, or a test's own. */
struct core_handle {
    struct core *core;
    void (*submit)(struct core *core, struct call *call);
    void (*status)(struct core *core, struct core_status *out);
    void (*reservations)(struct core *core, struct buffer *out); /* May be NULL. */
};

#define CORE_HANDLE(core)                                                                          \
    ((struct core_handle){(core), core_submit, core_status, core_reservations})
