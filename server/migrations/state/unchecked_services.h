/*
 * Finds the services that use a DB instance's secret or data without anybody's right to them.
 *
 * Before level 4, any caller could create such a service, and its tasks start without a caller. The
 * use is known to be intended if the execution role has the right, or if the instance itself was
 * created at level 4, when callers were checked.
 */
#pragma once

#include "proto/state.pb-c.h"
#include "storage/env/env.h"

struct unchecked_use {
    char **definitions; /* FAMILY:REVISION of each such deployment. */
    size_t n_definitions;
};

/* *out must be zeroed. Call unchecked_use_fini() also after a failure. */
int unchecked_use_find(struct txn *txn, const State__Settings *settings, uint64_t now_ms,
                       const State__Service *service, struct unchecked_use *out);
void unchecked_use_fini(struct unchecked_use *use);

static inline void unchecked_use_fini_scoped(struct unchecked_use *use)
{
    unchecked_use_fini(use);
}
