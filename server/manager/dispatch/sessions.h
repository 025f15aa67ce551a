/*
 * The leader's state for the workers that call it: each one's waiting Pull, its pending orders, and
 * when it was last seen. What a worker should run is in the tables, so a new leader, which has none
 * of this state, can continue immediately.
 */
#pragma once

#include "scheduler/view/textmap.h"
#include "server/manager/detection/liveness.h"
#include "server/manager/dispatch/losses.h"
#include "server/manager/dispatch/pending_orders.h"
#include "server/manager/dispatch/rpc.h"

struct txn;

/* More workers than this cannot reconnect to a new leader at once. */
enum { SESSIONS_CROWD = 250 };

struct session {
    uint64_t worker_seq;
    uint64_t number;   /* Number of its registration, chosen by the worker. */
    bool is_known;     /* It was loaded from the tables, and tracks their changes. */
    bool connected;    /* According to the tables. */
    bool is_back;      /* It has called this leader. */
    bool is_inherited; /* It was connected when this leader started, and has not been seen since. */
    bool is_rejoining; /* It has registered but not pulled yet, and will report all its tasks. */
    bool is_outdated;  /* It must register again. */
    bool was_lost;     /* It has not pulled all of its orders since it was lost. */
    bool losing;       /* A LoseWorkers command that names it has been proposed. */
    uint64_t members;  /* Index of the managers' configuration that it was last sent. */
    uint64_t last_seen_ms;
    int64_t clock_origin_ms; /* As of its last Pull (detection/clock_vote.h); 0 if unknown. */
    char *address, *name;    /* As registered with this leader; NULL if it has not. */
    struct session *next_at_address;
    char *impairment;       /* As in state.Worker, or as proposed; NULL if unknown. */
    uint64_t health_due_ms; /* No health change is proposed before this time. */
    struct losses losses;

    struct rpc *pull; /* The waiting Pull, or NULL. */
    uint64_t version; /* Version of its orders (pending_orders.h). */
    struct pending_orders pending;
    struct list queued; /* Link in the queue for responses (pulls.h), if it is queued. */

    char *probe_address; /* Its address according to the tables; NULL until they are read. */
    char *zone;          /* Likewise. */
    uint64_t followers_probe_ms; /* When the followers' next routine probe is due. */
    struct liveness liveness;
};

struct sessions {
    struct session **items; /* Indexed by worker seq; the seqs are dense. */
    size_t count;
    struct textmap by_address; /* The first of each chain of next_at_address. */
};

/* Drop all sessions. Their Pulls must have been answered. */
void sessions_clear(struct sessions *sessions);

/* Return this worker's session, which is valid until sessions_clear(). If there is none,
 * sessions_get() creates it and sessions_find() returns NULL. */
struct session *sessions_get(struct sessions *sessions, uint64_t worker_seq);
struct session *sessions_find(const struct sessions *sessions, uint64_t worker_seq);

/* Store a copy of the address with which a worker has registered. */
void sessions_set_address(struct sessions *sessions, struct session *session, const char *address);

/* Return the session that registered last with this address, or NULL. next_at_address leads to the
 * others. */
struct session *sessions_at_address(const struct sessions *sessions, const char *address);

/* Create a session for each worker that is connected according to the tables, as if it was seen
 * now. */
int sessions_begin(struct sessions *sessions, struct txn *txn, uint64_t now_ms);

/* Load the session from the tables, unless it is known. */
int session_load(struct session *session, struct txn *txn);

/* Call when an applied command has changed the worker. If that was its registration, its timeout
 * starts now, even if its call has expired. */
int session_refresh(struct session *session, struct txn *txn, uint64_t now_ms);

/* Return the number of connected workers. */
size_t sessions_connected(const struct sessions *sessions);

/* Return how many of those have not yet reconnected to this leader and reported their tasks. */
size_t sessions_awaited(const struct sessions *sessions);

/* Find the session of the worker with this id and registration number. *out is NULL if the tables
 * have no such worker, have another number, or do not count it as connected. */
int sessions_identify(struct sessions *sessions, struct txn *txn, const char *worker_id,
                      uint64_t number, struct session **out);
