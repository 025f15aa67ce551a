/*
 * Compares a run with an earlier one: which statements newly fail or pass again, and which recovery
 * times, percentiles and shares of lost requests changed by more than noise. Pure.
 *
 * Scenarios are matched by file, and statements and faults by their text, so lines may move. The
 * earlier report comes from a file, so any of its members may be missing or have the wrong type.
 */
#pragma once

#include <jansson.h>

/* Return NULL if `earlier` is a report that can be compared with, or else a static error
 * message. */
const char *compare_problem(const json_t *earlier);

/* Set the report's "comparedWith". Borrows both arguments. */
void compare_begin(json_t *report, const json_t *earlier);

/* Fill in the "changes" of a scenario's result. Borrows both arguments. */
void compare_result(json_t *result, const json_t *earlier);
