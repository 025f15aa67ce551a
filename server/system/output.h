/*
 * Standard output and standard error for interactive commands. Much of what they print is
 * untrusted, so these streams escape everything unsafe (server/base/safe_text.h) except tabs and
 * line endings. JSON keeps its meaning. Callers must themselves mask a string that has to stay on
 * one line.
 */
#pragma once

#include <stdbool.h>
#include <stdio.h>

#include "server/base/bytes.h"

enum { OUTPUT_CHARACTER_BYTES = 4 };

/* Initialize with zeros, except for `fd`. */
struct output {
    int fd;
    /* A partial character that the next write may complete. */
    char pending[OUTPUT_CHARACTER_BYTES + 1];
    size_t pending_len;
};

/* Open a stream that escapes what it writes. The caller closes it; `output` must stay valid until
 * then. */
FILE *output_open(struct output *output);

/* Replace stdout and stderr with such streams. Call this before printing anything. */
void output_guard(void);

/* Flush stdout, then write bytes unescaped: a container's output, or this program's own escape
 * sequences. Return false on failure. */
bool output_raw(int fd, struct bytes bytes);
void output_raw_text(int fd, const char *text);
