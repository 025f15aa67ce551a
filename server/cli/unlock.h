/*
 * The key for commands that read an encrypted directory or backup. It comes from a file or a
 * command's output, named by the same flags, variables or settings as for `cais manager`.
 */
#pragma once

#include <stdbool.h>

#include "server/base/bytes.h"
#include "server/cli/arguments.h"

enum { UNLOCK_FLAGS = 2 };

struct unlock {
    const char *file, *command;
    char **arguments; /* Owns the strings. */
};

/* Fill in the flags that set the key's source. */
void unlock_flags(struct unlock *unlock, struct flag out[UNLOCK_FLAGS]);

/* Like arguments_parse(), with the settings inserted before argv. */
void unlock_parse(int argc, char **argv, const struct arguments *arguments, struct unlock *unlock);

/* Read the key, if one was named. Return false after printing an error. */
bool unlock_read(const char *program, const struct unlock *unlock, struct buffer *out);

void unlock_fini(struct unlock *unlock);

static inline void unlock_fini_scoped(struct unlock *unlock)
{
    unlock_fini(unlock);
}
