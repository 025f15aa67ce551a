/*
 * Runs script files. A *.sim file is a script, followed by "----" and its expected transcript.
 */
#pragma once

#include <stdbool.h>

struct script_file_options {
    bool rewrite; /* Replace the expected transcript with the actual one. */
    bool print;   /* Print the transcript without comparing it. */
};

/* Run each file in its own process. Print the differences and one line for each failure. Return the
 * number of failures. */
unsigned script_files_run(const char *const *paths, unsigned count,
                          const struct script_file_options *options);

/* Return whether the path names a script file, like "tests/sim/scripts/one.sim". */
bool script_file_is_path(const char *path);
