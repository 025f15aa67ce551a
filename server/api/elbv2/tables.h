/*
 * Typed reads of load balancers, listeners and target groups. The conventions are in
 * state/tables.h.
 */
#pragma once

#include "server/api/elbv2/names.h"
#include "server/api/render.h"

RECORD(LoadBalancer, load_balancer);
RECORD(Listener, listener);
RECORD(TargetGroup, target_group);

int table_load_balancer(struct txn *txn, uint64_t seq, State__LoadBalancer **out);
int table_load_balancer_by_name(struct txn *txn, const char *name, State__LoadBalancer **out);
/* Find a load balancer by its own ARN, or by the ARN of one of its listeners or rules. */
int table_load_balancer_by_arn(struct txn *txn, const struct balancing_arn *arn,
                               State__LoadBalancer **out);

int table_target_group(struct txn *txn, uint64_t seq, State__TargetGroup **out);
int table_target_group_by_name(struct txn *txn, const char *name, State__TargetGroup **out);
/* Also returns TABLE_ABSENT if `arn` is not a target group ARN. */
int table_target_group_by_arn(struct txn *txn, const char *arn, State__TargetGroup **out);
/* Like table_target_group_by_arn(), for a parsed ARN. */
int table_target_group_by_parsed_arn(struct txn *txn, const struct balancing_arn *arn,
                                     State__TargetGroup **out);

int table_listener(struct txn *txn, uint64_t balancer_seq, uint64_t listener_seq,
                   State__Listener **out);
/* Find the listener with this ARN, or the one that holds the rule with this ARN, and its load
 * balancer. */
int table_listener_by_arn(struct txn *txn, const struct balancing_arn *arn,
                          State__LoadBalancer **out_balancer, State__Listener **out);

/* Walk the records in creation order. */
int table_load_balancers(struct txn *txn, uint64_t after_seq,
                         int (*each)(void *context, const State__LoadBalancer *record),
                         void *context);
int table_target_groups(struct txn *txn, uint64_t after_seq,
                        int (*each)(void *context, const State__TargetGroup *record),
                        void *context);
/* Walk the listeners of one load balancer. */
int table_listeners(struct txn *txn, uint64_t balancer_seq,
                    int (*each)(void *context, const State__Listener *record), void *context);
