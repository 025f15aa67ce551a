/*
 * Everything in which a lab that imitates AWS behaves differently from any other cluster
 * (docs/reference/like-aws.md).
 *
 * Settings and messages carry only the lab's speed (aws_times.h). Outside the lab, this file alone
 * interprets it, and all other code reads a policy. Apply reads some of them, so a change to those
 * needs a new level.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/model/task/aws_times.h"

struct cluster_policies {
    /* Cais's rescues, which AWS does not have. */
    bool retries_targets;        /* A request that a target does not accept goes to another. */
    bool drops_lost_targets;     /* A lost worker's targets go before their health checks fail. */
    bool avoids_silent_machines; /* Workers ping the machines that their tasks call. */
    bool resets_connections;     /* Those to a task that has left its virtual address are reset. */
    bool keeps_database_address; /* A replicated database's name is its virtual address. */
    bool revives_tasks;          /* An absent task goes on if its worker returns. */
    bool avoids_workers;         /* A deployment avoids a worker on which its tasks keep failing. */

    /* What AWS does and Cais does not. */
    bool refuses_like_aws;  /* Requests that only AWS refuses get its errors. */
    bool checks_api_routes; /* A task's call to an API needs a route or an endpoint. */
    bool starts_like_aws;   /* A start has AWS's delay, and needs routes and mount targets. */
    bool offers_foreign_endpoints; /* VPC endpoints exist for services that Cais does not have. */
    bool checks_at_fixed_rate;     /* A target's interval includes the time that a check takes. */

    /* AWS's times, at the lab's speed. 0: Cais has no such wait, or has a time of its own. */
    uint32_t fargate_start_ms;
    uint32_t failover_ms;
    uint32_t target_connect_timeout_ms;
    uint32_t proxy_connect_timeout_ms;

    uint32_t check_speedup; /* Health checks are this many times as frequent. At least 1. */
};

/* Return the policies of the cluster that a message describes: state.Settings, or one that has a
 * copy of its speed. */
#define cluster_policies_of(message) cluster_policies_at((message)->aws_speed)

/* Return the policies at a speed. It is inline, so reading one policy computes no other. */
static inline struct cluster_policies cluster_policies_at(uint32_t aws_speed)
{
    if (aws_speed == 0)
        return (struct cluster_policies){
            .retries_targets = true,
            .drops_lost_targets = true,
            .avoids_silent_machines = true,
            .resets_connections = true,
            .keeps_database_address = true,
            .revives_tasks = true,
            .avoids_workers = true,
            .check_speedup = 1,
        };
    return (struct cluster_policies){
        .refuses_like_aws = true,
        .checks_api_routes = true,
        .starts_like_aws = true,
        .offers_foreign_endpoints = true,
        .checks_at_fixed_rate = true,
        .fargate_start_ms = aws_scaled_ms(aws_speed, AWS_FARGATE_START_MS),
        .failover_ms = aws_scaled_ms(aws_speed, AWS_FAILOVER_MS),
        .target_connect_timeout_ms = aws_scaled_ms(aws_speed, AWS_CONNECT_TIMEOUT_MS),
        .proxy_connect_timeout_ms = aws_scaled_ms(aws_speed, AWS_PROXY_TIMEOUT_MS),
        .check_speedup = aws_speed,
    };
}

/* Return a health check's interval or timeout after the speedup. That leaves at least a second,
 * because the machine is no faster. */
static inline uint32_t cluster_check_ms(const struct cluster_policies *policies, uint32_t ms)
{
    const uint32_t scaled_ms = ms / policies->check_speedup;

    return policies->check_speedup > 1 && scaled_ms < 1000 ? 1000 : scaled_ms;
}
