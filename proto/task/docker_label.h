/*
 * Docker labels of a container definition, through which it selects what ECS has no field for.
 */
#pragma once

#include "proto/ecs.pb-c.h"

/* The host name of a container that has no `hostname`, while it is its service's only task. */
#define SOLE_HOSTNAME_LABEL "cais.hostname"

/*
 * Keeps a container at one image although its tag moves. The value is "sha256:...", or:
 *
 *   first    whatever a service first runs with this revision, also in its later deployments
 *   resolve  the worker only reports the image's digest, and the task stops without starting
 */
#define IMAGE_DIGEST_LABEL   "cais.image-digest"
#define IMAGE_DIGEST_FIRST   "first"
#define IMAGE_DIGEST_RESOLVE "resolve"

/* Return the label's value, borrowed, or NULL if it is absent or `container` is NULL. */
const char *docker_label(const Ecs__ContainerDefinition *container, const char *key);

/* The same for the first container of a definition, which may be NULL. */
const char *docker_label_of_first(const Ecs__RegisterTaskDefinitionRequest *definition,
                                  const char *key);
