/*
 * Consistency check of the tables: recomputes all derived data (counts, usage, indexes) from the
 * records and compares. This reads everything, so it is meant for tests and fuzzing.
 */
#pragma once

#include "storage/env/env.h"

/* Set *out_text to a description, for developers, of the first difference found, or to NULL if
 * there is none. The caller frees it. */
int tables_check(struct txn *txn, char **out_text);
