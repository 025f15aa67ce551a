/*
 * Services with virtual addresses (server/model/network/virtual_address.h) in the network map's
 * layout.
 *
 * A record exists from the creation of its service until that is INACTIVE. Except for the first,
 * these functions do nothing for a service without one.
 */
#pragma once

#include "server/api/state/apply_internal.h"

/* Give a new service an address. With `is_routed`, it leads only to the routed member of the
 * service's channel. */
int map_add_virtual(struct apply *a, uint64_t service_seq, bool is_routed, uint32_t *out_address);

/* Name the address after a Cloud Map service, and set the address in that record. A NULL `registry`
 * removes the name. */
int map_name_virtual(struct apply *a, uint64_t service_seq, State__Registry *registry);

/* Call when a task's status changes. */
int map_update_virtual(struct apply *a, const State__Task *task, const State__TaskStatus *before,
                       const State__TaskStatus *after);

/* Call when another member is routed, with the status of its task, or NULL if there is none. */
int map_route_virtual(struct apply *a, uint64_t service_seq, const State__TaskStatus *status);

/* Call when a task's worker starts or stops flapping. */
int map_refresh_virtual(struct apply *a, const State__Task *task, const State__TaskStatus *status);

/* Call when a service becomes INACTIVE. */
int map_remove_virtual(struct apply *a, uint64_t service_seq);
