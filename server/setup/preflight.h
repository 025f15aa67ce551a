/*
 * The part of `cais doctor` that needs no cluster: this machine's input chains and disk.
 */
#pragma once

#include "server/setup/plan.h"

/* Print what is found to standard error. Return NULL, or an error message that the caller frees if
 * a joining manager could not be reached by its leader. */
char *preflight_run(const struct setup_request *request, const struct setup_plan *plan);
