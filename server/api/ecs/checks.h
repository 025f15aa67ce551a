/*
 * Rules and checks that ECS's operations share (server/api/kit/rules.h).
 */
#pragma once

#include "server/api/kit/rules.h"

/* A row's message, with a code other than InvalidParameterException. */
#define CLIENT_ERROR(text) .code = COMMAND__ERROR_CODE__ERROR_CLIENT, .error = text
#define NOT_SUPPORTED(what)                                                                        \
    .code = COMMAND__ERROR_CODE__ERROR_UNSUPPORTED_FEATURE,                                        \
    .error = what " is not supported by Cais."

/* Check a cluster's name or ARN. Absent means the default cluster. */
void check_cluster(struct check *check, const char *cluster);
/* Check a service's name or ARN, or a task's or container instance's id or ARN. */
void check_service(struct check *check, const char *service);
void check_task(struct check *check, const char *task);
void check_container_instance(struct check *check, const char *instance);
/* Check a required FAMILY, FAMILY:REVISION or ARN. */
void check_task_definition(struct check *check, const char *definition);
/* Check the characters of a client token. */
void check_token_characters(struct check *check, const char *token);
/* Check a required cluster query expression (server/model/cluster_query/query.h). */
void check_expression(struct check *check, const char *member, const char *expression);

bool is_absolute_path(const char *path);
bool is_task_cpu(const char *text);
bool is_task_memory(const char *text);

/* ---- requests that start tasks */

/* platformVersion and networkConfiguration. */
extern const struct field_rule ecs_launch_rules[];
/* subnets and securityGroups. */
extern const struct field_rule ecs_subnet_rules[];
/* placementConstraints and placementStrategy. */
extern const struct field_rule ecs_placement_rules[];
/* capacityProviderStrategy, which excludes launchType. */
extern const struct field_rule ecs_capacity_rules[];
/* loadBalancers. */
extern const struct field_rule ecs_load_balancer_rules[];
/* capacityProviders and defaultCapacityProviderStrategy of a cluster. */
extern const struct field_rule ecs_default_capacity_rules[];

/* ---- parts of a service */

extern const struct field_rule ecs_connect_rules[];
extern const struct field_rule ecs_registry_rules[];
extern const struct field_rule ecs_volume_configuration_rules[];
extern const struct field_rule ecs_shift_rules[]; /* For a deploymentConfiguration. */

/* ---- parts of a task definition. In messages, {owner} is the container's name. */

extern const struct field_rule ecs_volume_rules[];
extern const struct field_rule ecs_definition_constraint_rules[];
extern const struct field_rule ecs_isolation_rules[]; /* For a container. */
extern const struct field_rule ecs_port_rules[];
extern const struct field_rule ecs_log_rules[];
extern const struct field_rule ecs_health_check_rules[];
extern const struct field_rule ecs_restart_rules[];

/* These get a task definition whose containers have passed their rules. */
validate_operation check_dependencies, check_firelens, check_host_ports;

/* Return the container's index, or the number of containers if it is not found. */
size_t definition_container_index(const Ecs__RegisterTaskDefinitionRequest *spec, const char *name);
