/*
 * Measures this machine's replica of a GlusterFS pool, from local files alone. `gluster volume heal
 * info` locks each damaged file on all replicas, and so takes minutes when it matters most.
 *
 * The volume is the one named cais, or else the only one. It must be of the type Replicate.
 */
#pragma once

#include "proto/ask.pb-c.h"

/* `root` precedes all paths, and is "" except in tests. The caller frees the result. Blocks.
 * Thread-safe. */
Ask__PoolReplica *pool_replica_measure(const char *root);
