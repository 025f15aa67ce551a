/*
 * Splits the log text in an ask.Output into runs, each of which was written at one time.
 */
#pragma once

#include <stdbool.h>

#include "proto/ask.pb-c.h"
#include "server/base/bytes.h"

/* Initialize with zeros. */
struct log_run {
    struct bytes text;
    uint64_t time_ms; /* 0 if unknown. */
    size_t next_index, next_offset;
};

/* Advance to the next run, or return false at the end. The runs cover all of the text, even if the
 * worker's lengths and times are missing or invalid. */
bool log_run_next(const Ask__Output *output, struct log_run *run);
