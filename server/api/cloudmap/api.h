/*
 * Cloud Map's operations and commands. operations.c has a row for each.
 */
#pragma once

#include "server/api/operation.h"

extern const struct api_definition discovery_api;

/* Request validators (validate_check.h). */
validate_operation validate_create_http_namespace;
validate_operation validate_create_private_dns_namespace;
validate_operation validate_update_http_namespace;
validate_operation validate_update_private_dns_namespace;
validate_operation validate_id_only;
validate_operation validate_list_namespaces;
validate_operation validate_create_registry;
validate_operation validate_update_registry;
validate_operation validate_list_registries;
validate_operation validate_register_instance;
validate_operation validate_one_instance;
validate_operation validate_list_instances;
validate_operation validate_custom_health;
validate_operation validate_get_instances_health_status;
validate_operation validate_discover_instances;
validate_operation validate_get_operation;
validate_operation validate_discovery_tag;
validate_operation validate_discovery_arn_only;

/* Renderers: fill the response from the tables (render.h). */
int render_get_namespace(struct render *render);
int render_list_namespaces(struct render *render);
int render_get_registry(struct render *render);
int render_list_registries(struct render *render);
int render_get_instance(struct render *render);
int render_list_instances(struct render *render);
int render_get_instances_health_status(struct render *render);
int render_discover_instances(struct render *render);
int render_get_operation(struct render *render);
int render_list_discovery_tags(struct render *render);

/* Apply a command from the Raft log to the tables (state/apply_internal.h). */
command_applier apply_change_discovery;

/* Check Cloud Map's tables against each other and against ECS services (state/tables_check.h). */
int check_discovery(struct tables_check *check);

/* IAM permissions that the operations require (access.h). */
access_collector access_discover_instances, access_discovery_operation, access_discovery;
