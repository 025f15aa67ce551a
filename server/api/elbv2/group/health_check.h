/*
 * A target group's settings: their defaults, and which combinations are invalid. The two depend on
 * each other, so both creating and modifying a group use this module.
 */
#pragma once

#include "server/api/elbv2/checks.h"
#include "server/api/kit/rules.h"

/* These check each health check setting of a create or modify request on its own. */
extern const struct field_rule group_health_rules[];

/* Return the health check of a create request in the form of a modify request. The result borrows
 * from `spec`. */
Elbv2__ModifyTargetGroupRequest health_check_of(const Elbv2__CreateTargetGroupRequest *spec);

/* Copy the requested settings into a group's spec. */
void health_check_change(Elbv2__CreateTargetGroupRequest *spec,
                         const Elbv2__ModifyTargetGroupRequest *requested);

/* Fill in a group's defaults, and remove the settings that its protocol does not use. */
void target_group_set_defaults(Elbv2__CreateTargetGroupRequest *spec);

/* Check that a group's settings, with defaults filled in, are consistent with each other and with
 * the request. Return NULL or a static error message. */
const char *target_group_conflict(const Elbv2__CreateTargetGroupRequest *spec,
                                  const Elbv2__ModifyTargetGroupRequest *requested);
