/*
 * The network of hollow workers (hollow.c): their tasks' addresses, and their Watch and Balance
 * calls. Managers do all the work that they would do for real workers.
 *
 * Each worker requests the part of the map that map_needs() gives for its tasks, and never narrows
 * it. One machine cannot store thousands of parts, so only the first worker of a process unpacks
 * and merges its responses; the others count what they receive. The first is also a load balancer
 * node, which finds every target healthy and idle. The layout must not change once there are tasks.
 */
#pragma once

#include <uv.h>

#include "proto/worker.pb-c.h"
#include "server/worker/session/manager_link.h"

/* Shared by the workers of a process. Initialize to all zeroes. */
struct hollow_networks {
    struct hollow_network *first;
    Network__Map *map;                /* The first worker's. */
    void *needs;                      /* A tsearch() tree: the scope for each attachment. */
    uint64_t bytes, responses, tasks; /* Received by all workers. */
    uint64_t changed_us;              /* When the last response with news arrived. */
    uint64_t healthy_targets;         /* According to the managers. */
};

struct hollow_network_config {
    struct hollow_networks *all;
    struct manager_link *link;
    Worker__RegisterRequest *identity; /* Its attributes are set. */
    unsigned number;                   /* Unique in the cluster. */
    void (*wake)(void *context);       /* Requests a turn. */
    void *context;
};

struct hollow_network *hollow_network_new(uv_loop_t *loop,
                                          const struct hollow_network_config *config);
void hollow_network_turn(struct hollow_network *network, bool is_registered);
void hollow_network_start(struct hollow_network *network, const Worker__Assignment *assignment);

/* Return whether the worker has what its tasks need. Until then they do not run. */
bool hollow_network_is_ready(const struct hollow_network *network);

/* Give a running task its address. */
void hollow_network_attach(struct hollow_network *network, Command__TaskReport *report);
