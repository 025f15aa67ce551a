/*
 * Converts the `ulimits` of a container definition to setrlimit(2) limits.
 */
#pragma once

#include <stdint.h>

#include "proto/supervise.pb-c.h"

void spec_add_limit(Supervise__Container *out, int resource, uint64_t soft, uint64_t hard);

/* Add the limits from out->definition. Linux has no unlimited `nofile`, so -1 becomes the worker's
 * own hard limit, in that definition too. */
void spec_ulimits(Supervise__Container *out);

/* Return ECS's name for a resource, such as "nofile" for RLIMIT_NOFILE. */
const char *spec_ulimit_name(int resource);
