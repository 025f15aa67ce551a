/*
 * Reports containers' resource usage in the format of Docker's statistics, as the ECS endpoint
 * does.
 */
#pragma once

#include <jansson.h>
#include <stdint.h>

#include "server/worker/metadata/metadata_response.h"

/* Return the statistics of `container` or, if that is NULL, of all the task's containers by id.
 * Omits what Cais does not measure. The caller frees the result. */
json_t *metadata_stats(const struct metadata_caller *caller, struct usage_cache *usages,
                       const Supervise__Container *container);

/* Return the start time since the epoch of the process with this runtimeId (a pid), or 0 if it is
 * not running. */
uint64_t metadata_started_ms(const char *runtime_id);
