/*
 * Services with `network_mode: service:OWNER` (plan/sidecars.c).
 *
 * A sidecar's own task definition is registered, but never runs. As for any service, it records the
 * image's digest and volumes. The owner's definition gets a copy of its container.
 */
#pragma once

#include "server/cli/compose/deploy/calls.h"

/* Add the sidecars' containers and volumes to the request that registers the owner's definition. */
void sidecars_attach(struct deploy *deploy, const struct plan_service *owner, json_t *request);

/* Return the ECS name of the running service in whose task this one is a sidecar, or NULL. */
const char *sidecar_owner(struct deploy *deploy, const char *ecs_name);

enum sidecar_state {
    SIDECAR_STARTING,
    SIDECAR_RESTARTING,
    SIDECAR_UNCHECKED, /* It runs, and has no health check. */
    SIDECAR_READY,     /* It is healthy, has completed, or its owner has no task. */
};

/* Describe the sidecar in its owner's newest task. A failure that is final is an error. */
const char *sidecar_poll(struct deploy *deploy, const struct plan_service *service,
                         enum sidecar_state *out_state);
