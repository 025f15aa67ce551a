/*
 * Decides whether a busy machine, rather than the application, explains a scenario's failures.
 * Each failure is compared with the stalls (rehearsal/stalls.h) and the wrongly lost workers in the
 * time that it covers. docs/reference/reports.md has the rules. Pure.
 */
#pragma once

#include "server/lab/report/result.h"

/* If the machine explains every failure, return its evidence for the first one, which the caller
 * frees. Otherwise return NULL. */
char *busy_explain(const struct scenario_run *run);

/* Return the sum of the run's long stalls. */
unsigned busy_stalled_ms(const struct scenario_run *run);
