/*
 * Runs scenario files. A *.sim file is a script, followed by "----" and its expected transcript.
 */
#pragma once

#include <stdbool.h>

struct story_options {
    bool rewrite; /* Replace the expected transcript with the actual one. */
    bool print;   /* Print the transcript without comparing it. */
};

/* Run each file in its own process. Print the differences and one line for each failure. Return the
 * number of failures. */
unsigned stories_run(const char *const *paths, unsigned count, const struct story_options *options);

/* Return whether the path names a scenario file, like "tests/sim/stories/one.sim". */
bool story_is_path(const char *path);
