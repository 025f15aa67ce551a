/*
 * The values that conditions compare with: strings, numbers, times, addresses and so on.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/policy/glob.h"

/* The types up to OPERAND_ARN, and OPERAND_BINARY, are compared with a glob. */
enum operand_type {
    OPERAND_TEXT,
    OPERAND_CASELESS,
    OPERAND_PATTERN,
    OPERAND_ARN,
    OPERAND_NUMBER,
    OPERAND_TIME,
    OPERAND_BOOL,
    OPERAND_BINARY,
    OPERAND_NETWORK,
};

/* The required relation of the request's value to the policy's. Unordered types support only
 * EQUAL. */
enum relation {
    EQUAL,
    LESS,
    LESS_OR_EQUAL,
    GREATER,
    GREATER_OR_EQUAL,
};

/* An IPv4 address is ::ffff:a.b.c.d. */
struct network {
    uint8_t address[16];
    unsigned prefix;
};

union operand {
    struct glob glob; /* Also binary values, as base64. */
    double number;
    int64_t ms;
    bool boolean;
    struct network network;
};

/* Parse a policy's value. On failure, return false and set *out_error to what was expected. */
bool operand_parse(enum operand_type type, const char *text, bool has_variables,
                   struct arena *arena, union operand *out, const char **out_error);

/* Return whether a request's value has this relation to a policy's. False for a value of another
 * type. */
bool operand_matches(enum operand_type type, enum relation relation, const union operand *operand,
                     const char *value, const struct policy_request *request);
