/*
 * Reads the value of a secret or parameter that is named as in a task definition's `valueFrom`
 * (proto/task/secret.h). It checks no permissions.
 */
#pragma once

#include "storage/env/env.h"

/* Set either *out_value, or *out_problem to why there is none. The caller frees it. */
int value_from_read(struct txn *txn, const char *value_from, char **out_value, char **out_problem);
