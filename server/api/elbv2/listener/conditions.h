/*
 * The conditions of a listener rule. They are stored as clients see them: host-header and
 * path-pattern have their values both in the older Values member and in the newer config structure.
 */
#pragma once

#include "server/api/elbv2/checks.h"

void check_conditions(struct check *check, size_t count, const void *elements);

/* Fill in both forms of a validated condition. */
void condition_normalize(Elbv2__RuleCondition *condition);
