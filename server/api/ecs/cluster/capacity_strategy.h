/*
 * Checks of capacity providers and strategies, for commands on clusters, services and tasks.
 */
#pragma once

#include "server/api/state/apply_internal.h"
#include "server/model/task/provider.h"

/* Return whether the provider is associated with the cluster. */
bool cluster_has_provider(const State__Cluster *cluster, const char *name);

/* Return the cluster's worker counter that applies to workers of this pool. */
static inline uint32_t *worker_counter(State__ClusterCount *count, const char *pool)
{
    return provider_is_fargate(pool) ? &count->fargate_workers : &count->workers;
}

/* Refuse if any of the cluster's providers does not exist, or its default strategy names other
 * providers. */
int providers_check(struct apply *a, const State__Cluster *cluster);

/* Refuse if a strategy names providers that are not associated with the cluster. */
int strategy_check(struct apply *a, const State__Cluster *cluster, struct strategy strategy);

/* Refuse to launch tasks by a cluster's default strategy that has no weights. */
int strategy_check_usable(struct apply *a, struct strategy strategy);

/* Find the provider in the strategy that uses this pool. *out is borrowed from the strategy, and
 * stays NULL if there is none. */
int strategy_provider_of(struct txn *txn, struct strategy strategy, const char *pool,
                         const char **out);

/* Refuse a task definition that should run on Fargate but cannot. */
int capacity_check_definition(struct apply *a, struct strategy strategy, bool has_launch_type,
                              Ecs__LaunchType__Value launch_type,
                              const State__TaskDefinition *definition);

/* Refuse a network configuration that the task definition cannot use, or a missing one that it
 * needs. */
int network_check_definition(struct apply *a, const Ecs__NetworkConfiguration *network,
                             const State__TaskDefinition *definition);

/* Fill in a CreateService request with the cluster's default strategy where it applies. The request
 * borrows the strategy. */
int service_choose_capacity(struct apply *a, const State__Cluster *cluster,
                            Ecs__CreateServiceRequest *request);
