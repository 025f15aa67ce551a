/*
 * Counts each service's tasks and each zone's workers, for /metrics. Every manager counts in its
 * own tables, so the figures are available even without a leader.
 *
 * /metrics may be requested often, and a count reads all services. So the text is cached for up to
 * a minute while the tables are unchanged, and while they change, counting takes at most a
 * twentieth of the time.
 */
#pragma once

#include <stdint.h>

#include "server/base/bytes.h"
#include "storage/env/env.h"

struct workload_counts;

/* Borrows `env` until workload_counts_free(). The caller frees the result. */
struct workload_counts *workload_counts_new(struct env *env);
void workload_counts_free(struct workload_counts *workload_counts); /* Accepts NULL. */

/* Append the lines. `applied_index` is an index that the tables have reached. Callable from any
 * thread. */
int workload_counts_print(struct workload_counts *workload_counts, uint64_t applied_index,
                          uint64_t wall_ms, struct buffer *out);

/* Count and append the lines, without caching. */
int workload_counts_collect(struct txn *txn, struct buffer *out);
