/*
 * Capacity providers: their names, and the pool of workers that each uses.
 *
 * FARGATE and FARGATE_SPOT always exist, and their pools have the same names. Any other provider
 * refers to an Auto Scaling group by ARN or name, whose last part is the pool. Each worker declares
 * its pool.
 */
#pragma once

#include <stdbool.h>

#include "proto/state.pb-c.h"

#define PROVIDER_FARGATE "FARGATE"
#define PROVIDER_SPOT    "FARGATE_SPOT"

enum { PROVIDER_WARMUP_S = 300 }; /* Default instanceWarmupPeriod. */

enum provider_outcome {
    PROVIDER_MALFORMED = 1,
};

/* A capacity provider strategy, borrowed from the request or cluster that has it. */
struct strategy {
    size_t count; /* 0: no strategy. */
    Ecs__CapacityProviderStrategyItem *const *items;
};

/* Return the strategy for a request: its own, or the cluster's default if it has neither a strategy
 * nor a launch type. */
struct strategy strategy_choose(struct strategy requested, bool has_launch_type,
                                const State__Cluster *cluster);

/* Whether the service's tasks run on Fargate. */
bool service_is_fargate(const Ecs__CreateServiceRequest *spec);

/* Whether the name is FARGATE or FARGATE_SPOT. */
bool provider_is_fargate(const char *name);

/* Return the pool of a user-created provider, borrowed from spec, or "" if it names no group. */
const char *provider_pool(const Ecs__CreateCapacityProviderRequest *spec);

/* Format a provider's ARN. The caller frees the result. */
char *provider_arn(const State__Settings *settings, const char *name);

/* Parse a name or an ARN. Returns 0 or PROVIDER_MALFORMED. The caller frees *out. */
int provider_parse(const char *text, char **out);
