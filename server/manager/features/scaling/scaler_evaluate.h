/*
 * Evaluates all scaled services once and decides what to change. The inputs are their usage
 * (remote/usage.h), their requests (balancing/group_traffic.h), their target tracking policies
 * (scheduler/service/target_tracking.h), alarms (scaler_alarms.h) and their queues
 * (scaler_backlog.h). If several policies request a count, the largest wins.
 *
 * Usage is a share of what a service's tasks reserve, as in ECS's metrics; 1,024 CPU units are one
 * core. A service without a reservation has no such metric and is left alone.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "proto/command.pb-c.h"
#include "scheduler/service/target_tracking.h"
#include "server/base/scope.h"
#include "server/manager/features/balancing/group_traffic.h"
#include "server/manager/remote/usage.h"

struct scale_memory; /* Earlier measurements. */

struct scale_memory *scale_memory_new(void);
void scale_memory_free(struct scale_memory *memory);

/* The sources of measurements. */
struct scale_sources {
    struct usages *usages;
    struct group_traffic *traffic;
    struct metrics *metrics; /* For policies that follow alarms. */
};

/* Runs on any thread. `now_ms` is as in remote/usage.h, and `wall_ms` is since the epoch. The
 * caller frees *out and each command in it. *out_policies is set to the number of policies. */
int scale_evaluate(struct scale_memory *memory, const struct track_rules *rules, struct env *env,
                   const struct scale_sources *sources, uint64_t now_ms, uint64_t wall_ms,
                   Command__ScaleService ***out, size_t *out_count, size_t *out_policies);

SCOPED(struct scale_memory *, scale_memory_free);
