/*
 * Builds a container's environment variables: Cais's own, those of environment files and secrets,
 * those of the definition, and those of the task's overrides. Later ones win.
 */
#pragma once

#include "server/worker/spec/spec.h"

/* `override` is the task's override for this container, or NULL. Return NULL, or the reason why the
 * container cannot run here, which the caller frees. */
char *spec_environment(const struct spec_source *spec_source, Supervise__Container *out,
                       const Ecs__ContainerDefinition *definition,
                       const Ecs__ContainerOverride *override);
