/*
 * Resource lookups for renderers. Each refuses if the resource does not exist. The caller frees the
 * results.
 */
#pragma once

#include "server/api/elbv2/tables.h"

int render_find_balancer(struct render *render, const char *arn, State__LoadBalancer **out);
int render_find_group(struct render *render, const char *arn, State__TargetGroup **out);
/* Find the listener with this ARN, or the listener that holds the rule with this ARN. */
int render_find_listener(struct render *render, const char *arn, State__LoadBalancer **out_balancer,
                         State__Listener **out);
int render_refuse_rule_not_found(struct render *render, const char *arn);
