/*
 * The reconciler (map_watch.h) that keeps the packet filter in sync with the map.
 */
#pragma once

#include <stdbool.h>

#include "proto/worker.pb-c.h"
#include "server/worker/network/map/map_watch.h"

/* The reconciler copies what it needs. */
struct filter_reconciler_config {
    const char *dir;
    const Worker__RegisterRequest *identity;
    bool runs_containers, serves_balancers;
    /* From filter_impaired(), if the worker runs containers or serves load balancers. */
    const char *impairment;
    bool is_waived; /* The worker serves in spite of it. */
};

/* Call before tasks are started. May block. The reconciler's close() frees it. */
struct map_reconciler filter_reconciler_open(const struct filter_reconciler_config *config);
