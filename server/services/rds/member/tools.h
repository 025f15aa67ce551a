/*
 * Runs PostgreSQL's programs. The server and initdb get the image's environment. All others run in
 * the C locale, as the members' role, and with settings that undo what users may have chosen.
 */
#pragma once

#include <stddef.h>
#include <sys/types.h>

#include "server/base/scope.h"
#include "server/services/rds/member/setup.h"

/* A NULL-terminated list of strings. All zeroes is an empty one. */
struct words {
    const char **items;
    size_t count;
};

void words_add(struct words *words, const char *format, ...) __attribute__((format(printf, 2, 3)));
void words_fini_scoped(struct words *words);

/* A descriptor of 0 means /dev/null for `input`, and the task's log for the others. */
struct tool_streams {
    int input, output, errors;
};

/* Start a program in the caller's process group. The caller reaps it. Dies on failure. */
pid_t tool_start(const struct setup *setup, const char *const *argv, struct tool_streams streams);

/* Run a program that ends at once. Return its output, which the caller frees, or NULL if it has
 * failed. Its errors are discarded. */
char *tool_output(const struct setup *setup, const char *const *argv);

/* Return a descriptor of a file in memory that has `text`. The caller closes it. */
int tool_file(const char *text);
