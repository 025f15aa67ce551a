/*
 * Checks that operations share, and the type of the validator in each operation's row
 * (server/api/operation.h). A validator checks only the request's form; apply does the checks that
 * need the tables. It refuses, by name, any AWS feature that this release does not support.
 *
 * A `struct check` keeps the first problem reported and ignores later ones. So a validator is a
 * plain list of checks, and each check must tolerate a request that an earlier one has refused.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/command.pb-c.h"
#include "proto/ecs.pb-c.h"

struct check {
    Command__Problem *problem;
    bool no_id; /* The problem is a malformed id (VALIDATE_NO_ID). */
};

/* Quotes at most 64 bytes of user input. */
#define QUOTED "%.64s"

void check_refuse(struct check *check, Command__ErrorCode code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* ECS's two codes for a bad request. Task definitions mostly get the first, and everything else the
 * second. */
#define check_client(check, ...)                                                                   \
    check_refuse((check), COMMAND__ERROR_CODE__ERROR_CLIENT, __VA_ARGS__)
#define check_parameter(check, ...)                                                                \
    check_refuse((check), COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, __VA_ARGS__)

/* Refuse a member by its JSON name if `is_requested`. */
void check_unsupported(struct check *check, bool is_requested, const char *member);

/* Refuse each of these fields that has a non-default value: a non-empty list or string, true, a
 * number, a message. `prefix` goes before the name: "containerDefinitions[].", or "". */
void check_unsupported_fields(struct check *check, const ProtobufCMessage *message,
                              const char *prefix, const char *const *fields, size_t count);

void check_range(struct check *check, const char *member, bool has, int64_t value, int64_t low,
                 int64_t high);
void check_length(struct check *check, const char *member, const char *text, size_t max);
void check_count(struct check *check, const char *member, size_t count, size_t max);

/* Check the name of a new resource. It may be absent. */
void check_name(struct check *check, const char *member, const char *name);

/* Check a cluster's name or ARN. Absent means the default cluster. */
void check_cluster(struct check *check, const char *cluster);
/* Check a service's name or ARN, or a task's or container instance's id or ARN. */
void check_service(struct check *check, const char *service);
void check_task(struct check *check, const char *task);
void check_container_instance(struct check *check, const char *instance);
/* Check a required FAMILY, FAMILY:REVISION or ARN. */
void check_task_definition(struct check *check, const char *definition);

void check_page(struct check *check, bool has_max_results, int32_t max_results);
/* Checks that users may write this key. */
void check_tag_key(struct check *check, const char *key);
void check_tags(struct check *check, size_t count, Ecs__Tag *const *tags);
/* check_tags() for secrets and parameters, whose tags have their own type. */
void check_plain_tags(struct check *check, size_t count, Secrets__Tag *const *tags);
void check_client_token(struct check *check, const char *token, size_t max);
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

/* An operation's validator, called with that operation's request. */
typedef void validate_operation(struct check *check, const void *request);
