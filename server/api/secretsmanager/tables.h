/*
 * The tables of secrets and of their versions' values.
 */
#pragma once

#include "server/api/kit/resource.h"

struct secret_reference; /* server/model/task/secret.h */

RECORD(Secret, secret);
RECORD(SecretValue, secret_value);

extern const struct record_table secret_table;
/* Keyed by the secret's name and the version number. */
extern const struct record_table secret_value_table;
extern const struct api_resource secret_kind; /* Finds by SecretId, deleted or not. */

/* Get the secret that a valueFrom or a SecretId names, deleted or not: by its name, or by its ARN
 * with or without the suffix. */
int secret_find(struct txn *txn, const struct secret_reference *reference, State__Secret **out);
