/*
 * The parameter table, keyed by name.
 */
#pragma once

#include "server/api/kit/resource.h"

RECORD(Parameter, parameter);

extern const struct record_table parameter_table;
extern const struct api_resource parameter_kind;

/* Get a parameter by name or ARN. Returns the same as table_get(). */
int parameter_find(struct txn *txn, const char *text, void *out);

/* Return a scan that includes at least all parameters under `path`. */
struct scan scan_parameters_below(struct txn *txn, const char *path);
