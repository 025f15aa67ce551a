/*
 * Converts a record's value, as Route 53's API spells it, to its wire format (RFC 1035). Validation
 * and the name server both use this, so every accepted value can be served.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/bytes.h"

struct rdata_type {
    const char *name;
    uint16_t number;
    const char *fields; /* Private. */
    const char *example;
};

/* Return NULL if the type is not supported. `name` may be NULL. */
const struct rdata_type *rdata_type_named(const char *name);

/* Append the value. Returns false if it is invalid, and `out` may then have a part of it. */
bool rdata_encode(const struct rdata_type *type, const char *value, struct buffer *out);
