/*
 * Service Connect during apply.
 */
#pragma once

#include "server/api/ecs/apply_shared.h"

/* Create an HTTP namespace; `name` must be unused. The caller frees *out (cloudmap/apply.c). */
int namespace_create(struct apply *a, const char *name, State__Namespace **out);
/* Replace the name of a cluster's default namespace with its ARN, creating the namespace if needed.
 * Here and in the next function, the last argument may be NULL. */
int connect_resolve_default(struct apply *a, Ecs__ClusterServiceConnectDefaultsRequest *defaults);
/* Fill in the cluster's default namespace, unless one is named. */
int connect_choose_namespace(struct apply *a, const State__Cluster *cluster,
                             Ecs__ServiceConnectConfiguration *config);
/* Refuse deployment controllers and strategies that do not work with Service Connect. */
int connect_check_rollouts(struct apply *a, const Ecs__CreateServiceRequest *spec);
/* Refuse endpoints that are missing from the definition or belong to another service. `service_seq`
 * is 0 for a new service. */
int connect_check(struct apply *a, uint64_t service_seq, const Ecs__CreateServiceRequest *spec,
                  const State__TaskDefinition *definition);
/* The caller frees *out, which stays NULL if the revision does not use Service Connect. */
int connect_of_revision(struct apply *a, const State__ServiceRevision *revision,
                        State__Connect **out);
/* Create and remove the registries for the service's endpoints. Called by record_cache_write(). */
int service_sync_endpoints(struct apply *a, struct loaded *service);
