/*
 * Reads members of packed messages without unpacking them. Accepts any bytes.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/bytes.h"

struct outline_member {
    uint32_t number, wire;
    uint64_t value;       /* If it is a varint. */
    struct bytes content; /* If it has a length. */
    struct bytes whole;   /* With its tag. */
};

/* Take the next member from *left. False: there is none, or it is neither a varint nor has a
 * length. */
bool outline_next(struct bytes *left, struct outline_member *out);

/* Time, kind and request of a command, from its first bytes: for commands that crash the manager
 * that applies them. */
struct outline {
    uint64_t time_ms;
    uint32_t body;        /* Field number in command.Command; 0: no body. */
    struct bytes request; /* The body's first member, packed. Borrowed. */
};

void outline_read(struct bytes command, struct outline *out);

/* The body's name in the schema, or "unknown"; static. */
const char *outline_name(uint32_t body);
