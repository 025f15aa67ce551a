/*
 * CloudTrail's LookupEvents: the write calls that managers have recorded. Each manager searches its
 * own records (lookup.h), and one manager merges the results.
 */
#pragma once

#include "server/api/kit/rules.h"
#include "server/api/operation.h"

extern const struct api_definition trail_api;
extern const struct field_rule trail_rules[];

/* render_lookup_events() merges the managers' responses (render.h). For each manager that did not
 * respond, it prepends a MISSING_MANAGER event, even beyond MaxResults, because AWS's response has
 * no other place to show a client that data is missing. */
#define MISSING_MANAGER "ManagerDidNotAnswer"
int render_lookup_events(struct render *render);
