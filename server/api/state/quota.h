/*
 * Quotas of resource types (docs/reference/limits.md). Resources
 * that already exceed a quota remain, and can still be changed and deleted.
 */
#pragma once

#include "server/api/kit/table.h"
#include "server/api/state/apply_internal.h"

/* Call before adding a record to `table`, which must have a quota. Refuses if the table is full. */
int quota_check(struct apply *a, const struct record_table *table);

/* The same for a table of which only `count` records count, because it retains deleted ones. */
int quota_check_count(struct apply *a, const struct record_table *table, size_t count);
