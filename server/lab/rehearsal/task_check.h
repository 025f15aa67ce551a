/*
 * Checks whether a service's tasks respond, in the way that the scenario's `watch` says. Blocks.
 */
#pragma once

#include "server/lab/rehearsal/http_check.h"
#include "server/lab/rehearsal/scenario.h"

/* Like http_check(), for targets of which only the address is set. A command runs in `dir`, with
 * its own timeout. */
void task_check(const struct scenario_watch *watch, const char *dir,
                struct http_check_target *targets, size_t count, unsigned timeout_ms);
