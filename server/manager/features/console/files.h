/*
 * The console's files, embedded in the program. deploy/cmake/embed.cmake generates the array.
 */
#pragma once

#include <stddef.h>

#include "server/base/bytes.h"

struct console_file {
    const char *name;   /* NULL ends the array. */
    const char *digest; /* Digest of the content, in hex. */
    struct bytes zipped;
    size_t size; /* Uncompressed size. */
};

extern const struct console_file console_files[];
