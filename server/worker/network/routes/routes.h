/*
 * Routes traffic from a worker's tasks and host to the tasks on other hosts. This is a reconciler
 * of the network map (map_watch.h). It holds the worker's subnet and gets it granted
 * (subnet_agreement.h), plans the routes (route_plan.h), and creates the routes, overlay and rules
 * (route_apply.h).
 *
 * All of these stay while the agent is down, and are removed with the worker's network directory.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/worker/network/map/map_watch.h"

struct routes;

struct routes_config {
    const char *dir, *zone, *address; /* The worker's settings. Copied. */
    bool has_containers;
    bool has_processes;    /* It runs only plain processes. */
    bool is_balancer_node; /* The worker is a load balancer node, whose HAProxy outlives the agent.
                            */
    Network__Overlay overlay;
    uint16_t overlay_port;
    const uint8_t *private_key; /* OVERLAY_KEY_BYTES long. Copied. NULL: no overlay. */
};

/* Call before the worker starts tasks; may block. The caller owns the result. Returns NULL if this
 * worker needs no routes, or cannot have any, which is logged. */
struct routes *routes_open(const struct routes_config *config);

/* Return a reconciler that takes ownership of `routes`. For NULL it is an empty one, which is
 * skipped. */
struct map_reconciler routes_reconciler(struct routes *routes);

/* Close routes that no reconciler owns. Accepts NULL. */
void routes_close(struct routes *routes);
