/*
 * Copies a container's health check, restart policy and log limits from its definition to the spec.
 * Part of spec.h.
 */
#pragma once

#include "proto/supervise.pb-c.h"
#include "server/model/task/cluster_policies.h"

/* The definition must have been validated. */
void spec_health(Supervise__Container *out, const Ecs__ContainerDefinition *definition);

/* Build the log settings. `routed` is the same configuration if it uses FireLens. Both arguments
 * may be NULL. The caller frees the result. */
Supervise__Log *spec_log(const Ecs__LogConfiguration *requested,
                         const Ecs__LogConfiguration *routed);

/* Shorten the interval by the policies' check_speedup. The program is no faster, so its
 * timeout stays, and it has as long as before to pass its first check. */
void spec_speed_up(Supervise__HealthCheck *check, struct cluster_policies policies);
