/*
 * Tests whether this machine can run containers, using the worker's own check, which starts one.
 */
#pragma once

/* Return NULL, or a message that says what is missing and how to fix it. `dir` is the directory
 * that the lab will use. *out_unfiltered must be NULL on entry, and is set to such a message if
 * container traffic would not be filtered. The caller frees both. Blocks. */
char *containers_missing(const char *dir, char **out_unfiltered);
