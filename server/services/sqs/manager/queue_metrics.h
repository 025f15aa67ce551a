/*
 * The /metrics lines about queues. Every manager produces them from its own tables.
 */
#pragma once

#include <stdint.h>

#include "server/base/bytes.h"
#include "storage/env/env.h"

/* Append the lines. Callable from any thread. */
int queue_metrics_print(struct env *env, uint64_t wall_ms, struct buffer *out);
