/*
 * Registers workers as targets on behalf of their Auto Scaling group, during apply.
 */
#pragma once

#include "server/api/state/apply_internal.h"

struct worker_target {
    char *name;
    uint64_t seq;
};

/* Register or deregister workers at the target group's port. Never refuses: a deleted target group
 * is ignored, and a full one gets no more targets. */
int worker_targets_set(struct apply *a, const char *group_arn, const struct worker_target *workers,
                       size_t count, bool is_registered);
