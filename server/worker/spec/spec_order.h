/*
 * Determines the start order of a task's containers: definition order, except that the log router
 * and containers that others depend on or link to come first. Part of spec.h.
 */
#pragma once

#include "proto/supervise.pb-c.h"

/* Return the container with this name, or NULL. The result points into `definition`. */
const Ecs__ContainerDefinition *spec_find(const Ecs__RegisterTaskDefinitionRequest *definition,
                                          const char *name);

/* Check the containers' dependencies. Return NULL, or an error message that the caller frees. */
char *spec_check_order(const Ecs__RegisterTaskDefinitionRequest *definition);

/* Return the container to add to the spec next, or NULL if the remaining ones depend on each
 * other. */
const Ecs__ContainerDefinition *
spec_next_container(const Supervise__Spec *spec,
                    const Ecs__RegisterTaskDefinitionRequest *definition);

/* Copy the container's dependencies, all of which must be in the spec already. */
void spec_set_waits(const Supervise__Spec *spec,
                    const Ecs__RegisterTaskDefinitionRequest *definition,
                    const Ecs__ContainerDefinition *container, Supervise__Container *out);
