/*
 * Decompresses gzip.
 */
#pragma once

#include <stddef.h>

#include "server/base/bytes.h"

enum unzip_outcome {
    UNZIP_MALFORMED = 1,
    UNZIP_TOO_LARGE = 2, /* The output would exceed `max_bytes`. */
};

/* Append the decompressed bytes, all or nothing. Memory use follows the actual output and never
 * exceeds `max_bytes`, whatever size the data declares. */
int unzip(struct bytes zipped, size_t max_bytes, struct buffer *out);
