/*
 * Prints and parses timestamps: ISO 8601 in UTC, as in forms and XML ("2026-12-24T08:00:00.000Z").
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/bytes.h"

/* Append a time, in milliseconds since 1970; ms >= 0. */
void timestamp_print(int64_t ms, struct buffer *out);

/* Parse a time with or without a fraction, in UTC ("Z") or with an offset ("+01:00"), or a number
 * of seconds since 1970. Returns false if it is malformed or before 1970. */
bool timestamp_read(const char *text, int64_t *out_ms);
