/*
 * Applies a worker's route plan to the host: packet filter rules, the gateway address, the overlay
 * and routes. This order ensures that no packet uses a route before it is filtered. A worker with
 * an empty plan has none of these.
 *
 * The gateway address is also on the loopback interface, because it is the source of the host's own
 * packets even while there is no task, and so no bridge.
 */
#pragma once

#include <stdint.h>

#include "server/base/bytes.h"
#include "server/worker/network/network_subnet.h"
#include "server/worker/network/routes/route_plan.h"

/* The input last given to nft and wg, which are run only when it changes. Initially all 0 except
 * for the key. */
struct route_applier {
    uint8_t private_key[OVERLAY_KEY_BYTES];
    struct buffer table, peers, configuration;
    int device; /* The overlay interface that received the configuration. */
};

void route_applier_fini(struct route_applier *route_applier);

/* Forget the last input, so that the next route_apply() applies everything. */
void route_applier_forget(struct route_applier *route_applier);

/* Apply `plan`. `net` must not be locked. `port` is the overlay's port, or 0 if there can be no
 * overlay. Return NULL, or the first error message, which the caller frees. */
char *route_apply(struct route_applier *route_applier, struct worker_net *net,
                  struct netlink *netlink, const struct segment *segment, uint16_t port,
                  struct route_plan *plan);

/* Remove everything that was applied, with or without an agent. `net` must be locked. Succeeds if
 * there is nothing to remove. Logs failures. */
int route_apply_remove(const struct worker_net *net);
