/*
 * Applies a device's CDI edits (gpus.h) to a container's config.json. Does no I/O.
 */
#pragma once

#include <jansson.h>

#include "proto/supervise.pb-c.h"

/* Apply the edits from gpus_find(). Variables that the container sets itself are not overridden. */
void oci_edits_apply(const json_t *edits, const Supervise__Container *container, json_t *config);
