/*
 * Creates resources of many kinds, puts something into them, and deletes them. Once their tables
 * are empty it reports FACT_EMPTIED, and starts again with the same names. It must be the only user
 * of those tables, so only scripts enable it.
 */
#pragma once

#include "tests/sim/workload.h"

struct workload *workload_deletions_new(struct world *world);
