/*
 * Updates a network map (network.proto) with a Watch response.
 */
#pragma once

#include <stdbool.h>

#include "proto/network.pb-c.h"
#include "server/base/scope.h"

/* Accepts NULL. */
void map_free(Network__Map *map);
SCOPED(Network__Map *, map_free);

/* Check that a response has everything that its readers rely on: all messages that are not
 * documented as optional, parallel lists of equal length, and the sort order that network.proto
 * specifies. */
bool map_is_valid(const Network__Map *map);

/* Merge a valid response into *map, which must be NULL or complete, and is complete afterwards.
 * Takes ownership of `response`. Returns false if it is a delta and there is no map yet. */
bool map_merge(Network__Map **map, Network__Map *response);

/* Return the cohort with this attachment, adding it if missing. Requires and preserves the sort
 * order of the cohorts. Copies `attachment`. */
Network__Cohort *map_cohort(Network__Map *map, const Network__Attachment *attachment);

/* Look up an entry. Returns a pointer into the map, or NULL. */
const Network__Peer *map_peer(const Network__Map *map, const char *worker_id);
const Network__Group *layout_group(const Network__Layout *layout, const char *id);

/* Return a task's subnet, or the default subnet that represents it. Returns NULL if the layout is
 * older than the task. */
const Network__Subnet *layout_subnet(const Network__Layout *layout,
                                     const Network__Attachment *attachment);

/* A listener that no security group protects is listed with port 0, because tasks' outbound rules
 * and routes still need to know that its address is a load balancer's. */
static inline bool listener_is_guarded(const Network__Listener *listener)
{
    return listener->port != 0;
}

/* Return the listener's port, whether it is guarded or not. Returns 0 if the map lacks it. */
static inline uint32_t listener_known_port(const Network__Listener *listener)
{
    return listener->port ?: listener->open_port;
}
