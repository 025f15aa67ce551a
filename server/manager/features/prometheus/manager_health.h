/*
 * The /metrics lines about the manager itself: its version, Raft state and disk.
 */
#pragma once

#include "server/base/bytes.h"
#include "server/consensus/core/call.h"
#include "storage/env/env.h"

/* `limit_bytes` is the maximum size of the state, or 0 for no limit. Callable from any thread. */
void manager_health_print(const struct core_status *status, struct env *env, uint64_t limit_bytes,
                          struct buffer *out);
