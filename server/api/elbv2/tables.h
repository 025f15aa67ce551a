/*
 * Load balancers, listeners and target groups, in order of creation. Lookups return the same as
 * table_get().
 */
#pragma once

#include "server/api/elbv2/names.h"
#include "server/api/kit/table.h"
#include "server/api/render.h"

RECORD(LoadBalancer, load_balancer);
RECORD(Listener, listener);
RECORD(TargetGroup, target_group);

extern const struct record_table load_balancer_table, listener_table, target_group_table;

int table_load_balancer_by_name(struct txn *txn, const char *name, State__LoadBalancer **out);
/* Find a load balancer by its own ARN, or by the ARN of one of its listeners or rules. */
int table_load_balancer_by_arn(struct txn *txn, const struct balancing_arn *arn,
                               State__LoadBalancer **out);

int table_target_group_by_name(struct txn *txn, const char *name, State__TargetGroup **out);
/* Also returns TABLE_ABSENT if `arn` is not a target group ARN. */
int table_target_group_by_arn(struct txn *txn, const char *arn, State__TargetGroup **out);
/* Like table_target_group_by_arn(), for a parsed ARN. */
int table_target_group_by_parsed_arn(struct txn *txn, const struct balancing_arn *arn,
                                     State__TargetGroup **out);

/* Return the security policy of an HTTPS or TLS listener that names none. */
const char *listener_default_policy(const State__Settings *settings);

struct scan scan_listeners(struct txn *txn, uint64_t balancer_seq);
/* Find the listener with this ARN, or the one that holds the rule with this ARN, and its load
 * balancer. */
int table_listener_by_arn(struct txn *txn, const struct balancing_arn *arn,
                          State__LoadBalancer **out_balancer, State__Listener **out);
/* Return whether `arn` is that of a rule for which table_listener_by_arn() would find this
 * listener. */
bool rule_arn_is_under(const char *arn, const State__LoadBalancer *balancer,
                       const State__Listener *listener);
