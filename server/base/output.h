/*
 * Standard output and standard error of the commands that people run. Much of what they print was
 * written by others, so these streams escape all that is unsafe (proto/base/safe_text.h), except
 * for tabs and the ends of lines. JSON keeps its meaning. A text that must stay within its line is
 * masked by whoever prints it.
 */
#pragma once

#include <stdbool.h>
#include <stdio.h>

#include "proto/base/bytes.h"

enum { OUTPUT_CHARACTER_BYTES = 4 };

/* Starts as zeros, but for the descriptor. */
struct output {
    int fd;
    char pending[OUTPUT_CHARACTER_BYTES + 1]; /* A character that the next write may complete. */
    size_t pending_len;
};

/* A stream that escapes what it writes. Borrows output until it is closed. Gives. */
FILE *output_open(struct output *output);

/* Replace stdout and stderr by such streams. Call before anything is printed. */
void output_guard(void);

/* Write bytes as they are, after all that was printed: a container's output, or this program's own
 * escape sequences. False: that failed. */
bool output_raw(int fd, struct bytes bytes);
void output_raw_text(int fd, const char *text);
