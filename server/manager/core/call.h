/*
 * An API call on its way through the core: the only way from the API's threads into it.
 *
 * A thread that has parsed and validated a request fills a call and submits it. The core proposes
 * the change (on the leader), or hands the call to the leader (on a follower), or confirms a read
 * index; when the outcome is known it calls `done` once, on the core's thread: `done` must only
 * hand the call back to its thread. For a read, what it asks for is visible to read transactions by
 * then: the thread opens one and renders the answer. What a write has put into deferred tables may
 * not be visible yet (visibility.h): `collect` takes it from the core's own transaction.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/fair_queue.h"
#include "proto/base/list.h"
#include "proto/command.pb-c.h"
#include "server/manager/members/member.h"

struct core;
struct txn;

enum call_outcome {
    CALL_DONE,      /* result is set; its problem, if any, is for the user. */
    CALL_NO_LEADER, /* Nothing was done: no leader, no majority, or too many calls wait. */
    CALL_UNKNOWN,   /* It may or may not have been done: leadership was lost on the way, or time was
                       up. */
    CALL_STALE,     /* Read without confirmation, as the caller had asked. */
    CALL_THROTTLED, /* Nothing was done: its caller sends more than his share (calls.h). */
};

struct call {
    struct list link;                  /* The core's while submitted. */
    const struct operation *operation; /* NULL: a read that is no API call of this manager. */
    bool write;                        /* Proposes a command; otherwise confirms a read. */
    bool stale;                        /* A read of this manager's own state is enough. */
    const ProtobufCMessage *request;   /* Borrowed until done. Writes only. */
    /* Called on the core's thread once this write is applied, unless it was refused: copy what the
     * answer needs from the tables, which contain the write by then. May be NULL. */
    void (*collect)(struct call *call, const Command__CommandResult *result, struct txn *txn);
    void (*done)(struct call *call);
    /* Of an operation that polls, on the core's thread: has its client gone? May be NULL. */
    bool (*is_abandoned)(struct call *call);
    bool in_turn; /* A read for the core itself, which needs no commit to see what was applied. */
    bool local; /* A read of what this manager has applied: it waits for a commit, not a leader. */
    unsigned timeout_ms;    /* 0: LIMIT_API_TIMEOUT_MS. */
    uint64_t wall_ms;       /* When it came, which may be after its turn has begun; 0: no matter. */
    const void *owner;      /* Who wants to hear of is_followed; NULL: nobody. */
    struct fair_item share; /* Of a client's write: its caller and size. Zeroed: it never waits. */

    /* Set by the core before done. */
    enum call_outcome outcome;
    Command__CommandResult *result; /* Gives. Writes that are CALL_DONE; otherwise NULL. */
    bool is_followed; /* Another call of its owner is done right after it: a wake-up can wait. */

    /* The core's own. */
    uint64_t number; /* Names the call while it is forwarded, */
    uint64_t to;     /* to this leader. */
    uint64_t index;  /* Answer once this index is applied here. */
    uint64_t deadline_ms;
    const ProtobufCMessage
        *asked;     /* The caller's request, while `request` is a trimmed copy of ours. */
    uint64_t term;  /* Raft's, when a change of members began. */
    size_t weight;  /* Its part of calls.admitted_bytes. */
    bool transfers; /* Waits until another manager leads. */
};

/* Submit from any thread. Borrows the call until done. */
void core_submit(struct core *core, struct call *call);

struct manager_count {
    uint8_t members;
    uint8_t reachable; /* Those that answer the leader, itself included. Only a leader knows. */
};

/* What the core was at the end of its last turn. From any thread. */
struct core_status {
    uint64_t id;
    uint64_t leader; /* Manager id, 0: none known. */
    uint64_t term;
    uint64_t last_index;
    uint64_t commit_index;
    uint64_t applied_index; /* As of what read transactions show. */
    bool ready;             /* Leads and has committed an entry of its term. */
    uint32_t level;         /* Of the cluster (proto/level/level.h), as this manager knows it. */
    bool disk_full;         /* Only the reserve is left, or less. */
    enum member_role role;  /* Of this manager, MEMBER_SPARE while it is no member. */
    size_t workers_awaited; /* Count as connected, but have not reached this leader yet. */
    struct manager_count voters, standbys;
    int64_t certificate_ends_s; /* End of this manager's certificate, since the epoch; 0: none. */
    char leader_name[LIMIT_NAME_CHARS + 1]; /* "" while there is no leader, or an unknown one. */
};
void core_status(struct core *core, struct core_status *out);

/* Append lines for /metrics that say how much of each pool is in use; only a leader knows. From any
 * thread. */
void core_reservations(struct core *core, struct buffer *out);

/* The way to a core for other threads: the functions above, or a test's own. */
struct core_door {
    struct core *core;
    void (*submit)(struct core *core, struct call *call);
    void (*status)(struct core *core, struct core_status *out);
    void (*reservations)(struct core *core, struct buffer *out); /* NULL: there are none. */
};

#define CORE_DOOR(core) ((struct core_door){(core), core_submit, core_status, core_reservations})
