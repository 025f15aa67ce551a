/*
 * Follows the network map (proto/network.proto) for a worker. Keeps a long-polling Watch call open
 * to the leader, and runs reconcilers that bring the machine in line with each new map. They
 * also run when another worker's machine goes silent or returns.
 *
 * The map is saved in DIR/network-map, where the processes that create tasks' networks read it, and
 * from which the next agent starts; a hollow worker does not need the file. The leader is called
 * again only when all reconcilers are done, so changes that arrive faster than they can be applied
 * are batched.
 *
 * The worker requests only the tasks that its rules refer to (server/model/network/map_needs.h).
 * New rules that refer to others are held back until those arrive, for at most MAP_HOLD_MS, so that
 * replacing a rule does not interrupt traffic that both versions allow.
 */
#pragma once

#include <stdbool.h>
#include <uv.h>

#include "proto/network.pb-c.h"
#include "proto/worker.pb-c.h"
#include "server/worker/network/map/map_tasks.h"
#include "server/worker/network/silence/silent_machines.h"
#include "server/worker/session/manager_link.h"

enum {
    MAP_RECONCILERS = 8,
    MAP_HOLD_MS = 3000,
    MAP_CHECK_MS = 10000,      /* How often reconcilers run while nothing changes. */
    MAP_RETRY_MS = 1000,       /* How often they run while one of them is failing. */
    MAP_DRIFT_CHECK_MS = 1000, /* How often their has_drifted() is called. */
};

/* The input of a reconciler, borrowed during its run. */
struct map_round {
    const Network__Map *map; /* Complete and validated; NULL if the worker has never had a map. */
    /* Points into `map`; NULL if the map does not have this worker yet. */
    const Network__Peer *own;
    /* On the heap. Each reconciler sets its part, which is then reported to the leader. */
    Network__Host *host;
    /* Known only while a task may use a virtual or floating address, or Service Connect. */
    struct silent_machines silent;
    struct port_ranges ports; /* The fixed host ports of the worker's tasks. */
    /* The first run or a periodic one: other programs may have changed the machine. */
    bool is_check;
    bool is_saved; /* Other processes read this map too. */
};

/* Keeps one part of the machine in sync with the map. */
struct map_reconciler {
    const char *name; /* For the log: "filter". */

    /* Runs on a pool thread, one reconciler after another, and may block. Returns NULL, or an error
     * message that the caller frees. */
    char *(*reconcile)(void *context, const struct map_round *round);

    /* Called when the agent exits; its tasks may keep running. Runs on the loop, after reconcile()
     * has returned. */
    void (*close)(void *context);
    void *context;

    /* Returns whether other programs have removed what the reconciler created, so that a check is
     * due at once. Runs on the loop between rounds, and must not block. May be NULL. */
    bool (*has_drifted)(void *context);
};

struct map_watch_config {
    struct manager_link *link; /* Borrowed until map_watch_close(), as are the next two. */
    struct map_tasks *tasks;
    const Worker__RegisterRequest *identity;
    const char *dir; /* The worker's directory. Copied. */
    /* Other processes read the map file. If not, it is updated only if it already exists. */
    bool has_readers;
    struct map_reconciler
        reconcilers[MAP_RECONCILERS]; /* Entries without reconcile() are skipped. */
};

struct map_watch;

struct map_watch *map_watch_open(uv_loop_t *loop, const struct map_watch_config *config);

/* Call on each turn. */
void map_watch_turn(struct map_watch *watch, bool is_registered);

/* Close `watch`, which may be NULL. It is freed once no reconciler is running. */
void map_watch_close(struct map_watch *watch);

/* Return the last map that the worker in `dir` received, or NULL. The caller frees the result. */
Network__Map *map_saved(const char *dir);
