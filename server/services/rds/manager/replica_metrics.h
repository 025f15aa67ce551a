/*
 * The lines of /metrics about replicated DB instances (docs/guides/monitoring.md).
 */
#pragma once

#include "server/base/bytes.h"
#include "storage/env/env.h"

/* Append nothing if there are no such instances. */
int db_replica_metrics_print(struct txn *txn, struct buffer *out);
