/*
 * Cloud Map's operations and commands. operations.c has a row for each.
 */
#pragma once

#include "server/api/operation.h"

extern const struct api_definition discovery_api;

/* Is a request well formed? (validate_check.h) */
validate_operation validate_create_http_namespace;
validate_operation validate_create_private_dns_namespace;
validate_operation validate_update_http_namespace;
validate_operation validate_update_private_dns_namespace;
validate_operation validate_id_alone;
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
validate_operation validate_tag_found;
validate_operation validate_of_found;

/* Renderers: fill the answer from the tables (render.h). */
int render_get_namespace(struct render *render);
int render_list_namespaces(struct render *render);
int render_get_registry(struct render *render);
int render_list_registries(struct render *render);
int render_get_instance(struct render *render);
int render_list_instances(struct render *render);
int render_get_instances_health_status(struct render *render);
int render_discover_instances(struct render *render);
int render_get_operation(struct render *render);
int render_list_tags_of_found(struct render *render);

/* Apply a command of the log to the tables (state/apply_internal.h). */
command_applier apply_change_discovery;

/* Checks Cloud Map's tables against each other and against ECS's services (state/tables_check.h).
 */
int check_discovery(struct tables_check *check);

/* What operations need of policies (access.h). */
access_asker access_discover_instances, access_discovery_operation, access_discovery;
