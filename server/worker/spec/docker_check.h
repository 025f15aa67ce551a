/*
 * The health check of a container with HEALTH_CHECK_LABEL. As in Docker, each setting comes from
 * the container, or else from its image, or else is Docker's default.
 */
#pragma once

#include <jansson.h>
#include <stdbool.h>

#include "proto/supervise.pb-c.h"

/* Return whether the container has the label, and its definition does not disable the check. */
bool docker_check_is_wanted(const Supervise__Container *container);

/* Create or complete such a container's check. Borrows `of_image`, the member Healthcheck of its
 * image's configuration, which may be NULL. */
void docker_check_apply(Supervise__Container *container, const json_t *of_image);
