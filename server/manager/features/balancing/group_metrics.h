/*
 * Target group metrics for /metrics: CloudWatch's metrics of an application load balancer, by load
 * balancer and target group.
 */
#pragma once

#include "proto/state.pb-c.h"
#include "server/base/bytes.h"
#include "server/manager/features/balancing/group_traffic.h"
#include "storage/env/env.h"

/* Append lines for each target group that a load balancer forwards to. Health comes from the
 * tables; the counters cover the time since this manager became leader. On failure nothing is
 * appended. */
int group_metrics(struct group_traffic *traffic, struct env *env, struct buffer *out);

struct target_counts {
    uint64_t healthy, unhealthy;
};

/* Count a group's healthy and unhealthy targets, excluding draining ones. */
int target_counts_read(struct txn *txn, const State__TargetGroup *group, struct target_counts *out);
