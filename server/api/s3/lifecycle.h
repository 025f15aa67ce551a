/*
 * Checks lifecycle rules for a store that accepts all of them but carries out only one kind:
 * expiration after a number of days, by prefix.
 */
#pragma once

#include "server/api/s3/api.h"

/* Refuse any other enabled rule by name. Otherwise set *out_expires to whether a rule is enabled.
 * Outcomes: enum s3_outcome. */
int s3_lifecycle_check(const char *text, bool *out_expires, struct s3_refusal *out_refusal);
