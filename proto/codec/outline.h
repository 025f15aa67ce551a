/*
 * Reads fields of packed messages without unpacking them. Accepts any bytes.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/bytes.h"

struct outline_member {
    uint32_t number, wire;
    uint64_t value;       /* For a varint field. */
    struct bytes content; /* For a length-delimited field. */
    struct bytes whole;   /* The whole field, including its tag. */
};

/* Consume the next field from *left. Returns false if there is none, or if it is neither a varint
 * nor length-delimited. */
bool outline_next(struct bytes *left, struct outline_member *out);

/* A command's time, kind and request, read from its first bytes. Used for commands that crash the
 * manager that applies them. */
struct outline {
    uint64_t time_ms;
    uint32_t body;        /* Field number in command.Command; 0: no body. */
    struct bytes request; /* The body's first field, packed. Points into the command. */
};

void outline_read(struct bytes command, struct outline *out);

/* Return the body's name in the schema, or "unknown". The string is static. */
const char *outline_name(uint32_t body);
