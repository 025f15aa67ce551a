/*
 * Follows the map of the network (proto/network.proto) for a worker: keeps a Watch call waiting at
 * the leader, and has keepers bring the machine in line with what comes.
 *
 * The map is kept in DIR/network-map, where the processes that make tasks' networks read it, and
 * from where the next agent begins; a hollow worker needs none. The leader is asked for more only
 * when all keepers are done, so changes that come faster than they are carried out are carried out
 * together.
 */
#pragma once

#include <stdbool.h>
#include <uv.h>

#include "proto/network.pb-c.h"
#include "proto/worker.pb-c.h"
#include "server/worker/session/manager_link.h"

enum {
    MAP_KEEPERS = 6,
    MAP_CHECK_MS = 10000, /* How often keepers run while nothing changes. */
    MAP_RETRY_MS = 1000,  /* And while one of them fails. */
    MAP_GLANCE_MS = 1000, /* How often they are asked has_lost(). */
};

/* What a keeper works with. Borrowed during its run. */
struct map_round {
    const Network__Map *map;  /* Complete and sound. NULL: the worker has never had one. */
    const Network__Peer *own; /* Within map. NULL: it does not have this worker yet. */
    Network__Host *host;      /* On the heap. A keeper sets its part, and the leader is told. */
    bool is_check;    /* The first run, or one by the clock: others may have changed the machine. */
    bool is_unserved; /* The managers are of 0.1.0, and have no map. */
};

/* Something on the machine that follows the map. */
struct map_keeper {
    const char *name; /* For the log: "filter". */

    /* Runs on a thread of the pool, one keeper after the other, and may block. Gives what went
     * wrong, for people, or NULL. */
    char *(*keep)(void *context, const struct map_round *round);

    /* The agent ends, and its tasks may run on. Runs on the loop, when keep() has returned. */
    void (*close)(void *context);
    void *context;

    /* Whether others have removed what it has made, so that a check is due at once. Runs on the
     * loop between rounds, and does not block. May be NULL. */
    bool (*has_lost)(void *context);
};

struct map_watch_config {
    struct manager_link *link; /* Borrowed until map_watch_close(), as the next. */
    const Worker__RegisterRequest *identity;
    const char *dir;  /* The worker's. Copied. */
    bool has_readers; /* Of the file. Without them it is kept up only if it is there already. */
    struct map_keeper keepers[MAP_KEEPERS]; /* Those without keep() are left out. */
};

struct map_watch;

struct map_watch *map_watch_open(uv_loop_t *loop, const struct map_watch_config *config);

/* Call each turn. */
void map_watch_turn(struct map_watch *watch, bool is_registered);

/* Takes watch. Freed by a later iteration of the loop. NULL is fine. */
void map_watch_close(struct map_watch *watch);

/* The map that the worker with this directory has heard of last. Gives; NULL: none. */
Network__Map *map_saved(const char *dir);
