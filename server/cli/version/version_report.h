/*
 * Compares this program's version with those of a cluster's managers and workers, and determines
 * the next step of an upgrade (docs/guides/upgrades.md). No I/O.
 */
#pragma once

#include <jansson.h>

#include "proto/level/level.h"

/* Return a negative, zero or positive value if the first version is older, the same or newer. The
 * order is dpkg's: numbers compare by value, and 0.2.0~1 precedes 0.2.0. */
int version_report_compare(const char *one, const char *other);

/* Return the program's version and levels, as `cais version --json` prints them. The caller frees
 * the result. */
json_t *version_report_of_program(const struct levels *program);

/* Build the output of `cais version --check --json` from the ListManagers and ListWorkers
 * responses. The caller frees the result. */
json_t *version_report_new(const struct levels *program, const json_t *managers,
                           const json_t *workers);
