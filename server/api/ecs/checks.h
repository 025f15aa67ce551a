/*
 * Checks that ECS's validators share (server/api/validate_check.h).
 */
#pragma once

#include "server/api/validate_check.h"

/* Check a cluster's name or ARN. Absent means the default cluster. */
void check_cluster(struct check *check, const char *cluster);
/* Check a service's name or ARN, or a task's or container instance's id or ARN. */
void check_service(struct check *check, const char *service);
void check_task(struct check *check, const char *task);
void check_container_instance(struct check *check, const char *instance);
/* Check a required FAMILY, FAMILY:REVISION or ARN. */
void check_task_definition(struct check *check, const char *definition);

void check_page(struct check *check, bool has_max_results, int32_t max_results);

/* Check propagateTags of a standalone task. */
void check_propagate_tags(struct check *check, bool has, Ecs__PropagateTags__Value value);
void check_platform_version(struct check *check, const char *version, bool may_be_fargate);
/* Check the form of a network configuration. Apply checks whether the task definition can run with
 * it (proto/task/task_network.h). */
void check_network(struct check *check, const Ecs__NetworkConfiguration *network,
                   bool may_be_fargate);

/* Capacity provider checks (validate_provider.c): a strategy; a strategy or a launch type, but not
 * both; the providers of a cluster. */
void check_provider_strategy(struct check *check, size_t count,
                             Ecs__CapacityProviderStrategyItem *const *items);
void check_capacity_choice(struct check *check, size_t count,
                           Ecs__CapacityProviderStrategyItem *const *items, bool has_launch_type);
void check_providers(struct check *check, size_t count, char *const *names);
/* A cluster's default strategy may lack weights. Only its use is then refused. */
void check_default_strategy(struct check *check, size_t count,
                            Ecs__CapacityProviderStrategyItem *const *items);

/* Check the target groups of a service's tasks (validate_balancers.c). */
void check_load_balancers(struct check *check, size_t count, Ecs__LoadBalancer *const *balancers);

/* Check Service Connect settings (ecs/connect/validate.c). The configuration may be NULL. */
void check_service_connect(struct check *check, const Ecs__ServiceConnectConfiguration *config);

/* Check the Cloud Map services that list a service's tasks (cloudmap/validate.c). */
void check_registries(struct check *check, size_t count, Ecs__ServiceRegistry *const *registries);

/* Check a required cluster query expression (proto/cluster_query/query.h). */
void check_expression(struct check *check, const char *member, const char *expression);

/* Check the placement constraints of tasks and services, or those of task definitions, which allow
 * only memberOf. */
void check_constraints(struct check *check, size_t count,
                       Ecs__PlacementConstraint *const *constraints);
void check_definition_constraints(struct check *check, size_t count,
                                  Ecs__TaskDefinitionPlacementConstraint *const *constraints);

/* Check placement strategies. The binpack field is case-insensitive, and the "attribute:" prefix of
 * the spread field is optional. */
void check_strategies(struct check *check, size_t count, Ecs__PlacementStrategy *const *strategies);

/* Check how a service's deployments shift traffic. With `is_complete`, absent members have ECS's
 * defaults rather than the service's current values. */
void check_shift(struct check *check, const Ecs__DeploymentConfiguration *config, bool is_complete);

/* Check one of a container's port mappings, or all of them together (validate_network.c). */
void check_port(struct check *check, const Ecs__RegisterTaskDefinitionRequest *spec,
                const Ecs__PortMapping *port);
void check_host_ports(struct check *check, const Ecs__RegisterTaskDefinitionRequest *spec);

/* Check containers' logs, health checks, restarts and dependencies (validate_supervision.c,
 * validate_log.c). */
void check_log_configuration(struct check *check, const Ecs__LogConfiguration *logging);
void check_health_check(struct check *check, const Ecs__ContainerDefinition *container);
void check_restart_policy(struct check *check, const Ecs__ContainerDefinition *container);
void check_dependencies(struct check *check, const Ecs__RegisterTaskDefinitionRequest *spec);

/* Check the log router and the awsfirelens log driver's options (validate_firelens.c). */
void check_firelens(struct check *check, const Ecs__RegisterTaskDefinitionRequest *spec);

/* Check volumes, and a container's isolation settings (validate_isolation.c). */
void check_volumes(struct check *check, const Ecs__RegisterTaskDefinitionRequest *spec);
void check_isolated(struct check *check, const Ecs__RegisterTaskDefinitionRequest *spec,
                    const Ecs__ContainerDefinition *container);
