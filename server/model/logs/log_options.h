/*
 * Parses the `logConfiguration` options that limit how much of a container's logs is kept: Docker's
 * max-size ("10m") and max-file, and for awslogs max-buffer-size and mode. Pure.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/ecs.pb-c.h"

enum log_options_outcome {
    LOG_OPTIONS_SIZE = 1,  /* max-size is malformed. */
    LOG_OPTIONS_COUNT = 2, /* max-file is not a number from 1 to 100. */
};

struct log_bounds {
    uint64_t max_bytes; /* Per file. */
    uint32_t max_files; /* Per stream. */
    bool blocking;      /* No file is removed before the managers have its lines. */
};

/* Parse a container's log limits; `logging` may be NULL. Returns 0 or LOG_OPTIONS_*. An option that
 * is missing or malformed gets its default in *out: 10 MiB, 3 files. */
int log_options_bounds(const Ecs__LogConfiguration *logging, struct log_bounds *out);
