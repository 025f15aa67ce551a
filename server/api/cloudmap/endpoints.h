/*
 * Lists the current instances of a Cloud Map service: tasks of ECS services, and manually
 * registered instances. Tasks need no registration: every running task that is not being stopped is
 * an instance.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "server/api/state/tables.h"
#include "server/base/scope.h"

struct endpoint {
    Discovery__Instance *instance; /* For a task: its id, address and location. */
    /* True unless a health check fails, its worker is lost, or its worker is flapping and the
     * other instances can take its traffic. */
    bool is_healthy;
    /* For Service Connect: the relative share of calls for the task's revision, and whether a
     * deployment is shifting them to it. */
    uint32_t traffic;
    bool is_green;
    bool is_on_flapping_worker;
};

struct endpoints {
    struct endpoint *items;
    size_t count;
};

/* The caller releases *out, which is empty on failure. */
int endpoints_read(struct txn *txn, const State__Settings *settings,
                   const State__Registry *registry, struct endpoints *out);
void endpoints_fini(struct endpoints *endpoints);

/* Drop the unhealthy endpoints, unless all are unhealthy. */
void endpoints_prefer_healthy(struct endpoints *endpoints);

static inline void endpoints_fini_scoped(struct endpoints *endpoints)
{
    endpoints_fini(endpoints);
}
