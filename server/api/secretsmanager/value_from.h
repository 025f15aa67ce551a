/*
 * Reads the value of a secret or parameter that is named as in a task definition's `valueFrom`
 * (server/model/task/secret.h). It checks no permissions.
 */
#pragma once

#include <protobuf-c/protobuf-c.h>

#include "storage/env/env.h"

struct found_value {
    char *text;
    char *problem;              /* Why there is no text, or NULL. */
    ProtobufCBinaryData binary; /* The value, if that is the reason. */
};

/* *out must be zeroed. The caller frees its members. */
int value_from_find(struct txn *txn, const char *value_from, struct found_value *out);

/* Set either *out_value, or *out_problem to why there is none. The caller frees it. */
int value_from_read(struct txn *txn, const char *value_from, char **out_value, char **out_problem);
