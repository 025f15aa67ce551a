/*
 * A lab for one scenario, in a temporary directory and on free ports.
 */
#pragma once

#include <stdbool.h>

#include "server/lab/layout.h"

/* Start a lab, and store its port in `options`. Returns its directory, or prints an error and
 * returns NULL. */
char *temporary_lab_start(const char *program, struct layout_options *options, bool is_quiet);

/* Stop the lab and remove its files. Takes ownership of `dir`, which may be NULL. */
void temporary_lab_remove(char *dir);
