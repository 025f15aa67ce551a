/*
 * The lines of /metrics about Certificate Manager's certificates. They are cached with those of
 * workload_counts.h. They have no domain names.
 */
#pragma once

#include "server/base/bytes.h"
#include "storage/env/env.h"

/* Append the lines; none if there are no certificates. */
int certificate_counts_collect(struct txn *txn, uint64_t wall_ms, struct buffer *out);
