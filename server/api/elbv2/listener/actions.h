/*
 * The actions of a listener or rule: forward a request to target groups, redirect the client, or
 * send a fixed response. Actions are stored as clients see them: with all defaults, and with a
 * ForwardConfig for every forward.
 */
#pragma once

#include "server/api/elbv2/checks.h"
#include "server/api/elbv2/quotas.h"
#include "server/api/kit/rules.h"

/* The rules for one action, by the type of its load balancer. */
extern const struct field_rule application_action_rules[], network_action_rules[];

/* Fill in the defaults of a validated action. Target group ARNs are unchanged. */
void action_set_defaults(Elbv2__Action *action);

/* Walk the target groups of an action whose defaults are filled in. `each` returns 0 to continue;
 * any other value stops the walk and is returned. */
int action_groups(const Elbv2__Action *action,
                  int (*each)(void *context, Elbv2__TargetGroupTuple *tuple), void *context);
