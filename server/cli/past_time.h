/*
 * A time in the past, as people give it on a command line.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define PAST_TIME_EXPECTED "expected a value such as 90m, 2d or 2026-12-24T08:00:00Z"

/* Parse a duration before now, or a timestamp, into milliseconds since the epoch. */
bool past_time_read(const char *text, int64_t *out_ms);
