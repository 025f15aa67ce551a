/*
 * Computes a worker's ruleset from the network map and its own tasks. Does no I/O.
 *
 * docs/reference/security-groups.md describes what passes, and decision 0077 explains the design.
 * The inet table filters a task's outgoing packets before any address translation, and its incoming
 * packets after it. The bridge table binds addresses to ports, and sends packets between neighbours
 * through the host's routing, so that the inet table sees them.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/network.pb-c.h"
#include "proto/supervise.pb-c.h"
#include "server/model/network/map_needs.h"

/* The chain that every inet table has. */
#define FILTER_ONGOING    "ongoing"
/* The chain for listeners and for the ports of tasks in host mode. */
#define FILTER_TO_MACHINE "to-machine"

struct filter_bridge {
    const char *name;
    /* NULL if frames are not rewritten, because br_netfilter passes them to the inet table. */
    const char *mac;
    uint32_t subnet; /* The address after this is the tasks' gateway. */
    int prefix;
};

/* All fields are borrowed. */
struct filter_input {
    const Network__Map *map; /* Complete and validated. */
    /* Points into `map`; NULL if the map does not have this worker yet. */
    const Network__Peer *own;
    const struct filter_bridge *bridge;  /* NULL if there is no bridge. */
    Supervise__Network *const *networks; /* The networks of this worker's tasks, in any mode. */
    size_t network_count;
    /* This machine's addresses. Workers with one of them are on the same machine. */
    const uint32_t *addresses;
    size_t address_count;
    bool serves_balancers;         /* The worker has load balancer listeners. */
    bool trusts_further_addresses; /* EXCEPTION_FURTHER_ADDRESSES (exceptions.h). */
    /* The guarded sockets that its node has open (filter_listeners.h). */
    Network__Listener *const *sockets;
    size_t socket_count;
};

/* Return false if filter_rules() would be empty. Only `map` and `socket_count` must be set. */
static inline bool filter_is_needed(const struct filter_input *input)
{
    return !layout_is_open(input->map->layout) || input->socket_count > 0;
}

/* Return the id of a subnet or group of the attachment that is missing from the layout, or NULL.
 * The id is borrowed from `attachment`. */
const char *layout_find_missing(const Network__Layout *layout,
                                const Network__Attachment *attachment);

/* The caller frees the result, which is empty if there is nothing to filter. */
Supervise__Ruleset *filter_rules(const struct filter_input *input);
