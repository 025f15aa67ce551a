/*
 * Chooses the target groups of a service's revisions, and updates the listener rules that split
 * requests between them during a traffic shift (loadBalancers[].advancedConfiguration).
 *
 * Such a load balancer has two groups. The running revision's tasks are in one and the next
 * revision's in the other, so each deployment swaps them. A rolling deployment stays in the
 * service's current group.
 */
#pragma once

#include "server/api/state/apply_internal.h"

/* Choose the new revision's target groups. The rules to update are added to `shift`, which is NULL
 * for a rolling deployment. */
int shift_rules_begin(struct apply *a, const State__Service *service, uint64_t deployment_seq,
                      State__Shift *shift);

/* Update the rules so that the target gets these shares of production and test traffic. If someone
 * else has changed a rule since the last step, none is updated, and *out_changed names the rule and
 * its expected state; the caller frees it. On success it is NULL. */
int shift_rules_update(struct apply *a, const State__Shift *shift, uint32_t production,
                       uint32_t test, char **out_changed);
