/*
 * How long things take on AWS, for a lab that imitates it. docs/reference/like-aws.md has the
 * source of each figure.
 *
 * Such a lab has a *speed*: these times pass that many times as fast. It is fixed when the cluster
 * is created (state.Settings.aws_speed), and is 0 in every other cluster. Code outside the lab
 * reads what cluster_policies.h derives from it.
 */
#pragma once

#include <stdint.h>

enum {
    AWS_SPEED_MAX = 20,

    AWS_DETECTION_MS = 60000,       /* Until a silent machine counts as lost. */
    AWS_FARGATE_START_MS = 45000,   /* Before a Fargate task's containers start. */
    AWS_FAILOVER_MS = 60000,        /* The shortest failover of a Multi-AZ database. */
    AWS_FAILOVER_MAX_MS = 120000,   /* The longest typical one. */
    AWS_CONNECT_TIMEOUT_MS = 10000, /* Of a load balancer, to a target. */
    AWS_PROXY_TIMEOUT_MS = 5000,    /* The same for Service Connect. */
    AWS_HEALTHY_AFTER_MS = 40000,   /* For a task without health checks. */
    AWS_SCALE_OUT_MS = 60000,       /* Until a pool gets a new machine. */
};

/* Return the time that `ms` takes at this speed. */
static inline uint32_t aws_scaled_ms(uint32_t speed, uint32_t ms)
{
    return speed > 1 ? ms / speed : ms;
}
