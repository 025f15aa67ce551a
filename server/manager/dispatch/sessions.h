/*
 * What a leader remembers of the workers that call it: for each its waiting Pull, its pending
 * orders, and when it was last heard. What a worker should run is in the tables, so a new leader,
 * who remembers nothing, can go on at once.
 */
#pragma once

#include "server/manager/dispatch/pending_orders.h"
#include "server/manager/dispatch/rpc.h"

struct txn;

enum { SESSIONS_CROWD = 250 }; /* More workers than this cannot return to a new leader at once. */

struct session {
    uint64_t worker_seq;
    uint64_t number;   /* Of its registration, as chosen by the worker. */
    bool is_known;     /* It was read from the tables, and follows their changes. */
    bool connected;    /* As the tables say. */
    bool is_back;      /* It has spoken to this leader. */
    bool is_inherited; /* It was connected when this leader began, and is not seen back yet. */
    bool returns;      /* It has registered, and not pulled since: it will report all tasks. */
    bool losing;       /* A LoseWorkers that names it is proposed. */
    uint64_t members;  /* Index of the managers' configuration that it was told. */
    uint64_t heard_ms;
    char *address, *name;   /* As it registered with this leader; NULL: it has not. */
    char *impairment;       /* As in state.Worker, or as proposed; NULL: unknown. */
    uint64_t health_due_ms; /* No change is proposed before. */

    struct rpc *pull; /* Waiting, or NULL. */
    uint64_t version; /* Of its orders (pending_orders.h). */
    struct pending_orders news;
    struct list informing; /* In the line for answers (pulls.h), or in none. */
};

struct sessions {
    struct session **items; /* By worker seq, which are dense. */
    size_t count;
};

/* Forget all sessions; their Pulls must be answered. */
void sessions_clear(struct sessions *sessions);

/* The session of this worker. If there is none sessions_get makes it, and sessions_find returns
 * NULL. Valid until sessions_clear. */
struct session *sessions_get(struct sessions *sessions, uint64_t worker_seq);
struct session *sessions_find(const struct sessions *sessions, uint64_t worker_seq);

/* Make a session for each worker that is connected by the tables, as if it was heard now. */
int sessions_begin(struct sessions *sessions, struct txn *txn, uint64_t now_ms);

/* How many workers are connected. */
size_t sessions_connected(const struct sessions *sessions);

/* How many of those have not come back to this leader yet, with a report of their tasks. */
size_t sessions_awaited(const struct sessions *sessions);

/* The session of the worker with this id and this number of its registration. *out is NULL if the
 * tables have no such worker, have another number, or do not count it as connected. */
int sessions_identify(struct sessions *sessions, struct txn *txn, const char *worker_id,
                      uint64_t number, struct session **out);
