/*
 * ECS's operations and commands. operations.c has a row for each.
 */
#pragma once

#include "server/api/kit/rules.h"
#include "server/api/operation.h"

extern const struct api_definition ecs_api;

/* Rules for requests (kit/rules.h). */
extern const struct field_rule ecs_cluster_rules[];
extern const struct field_rule ecs_provider_rules[];
extern const struct field_rule ecs_account_setting_rules[];
extern const struct field_rule ecs_tag_rules[];
extern const struct field_rule ecs_register_rules[];
extern const struct field_rule ecs_definition_rules[];
extern const struct field_rule ecs_task_set_rules[];
extern const struct field_rule ecs_run_task_rules[];
extern const struct field_rule ecs_describe_tasks_rules[];
extern const struct field_rule ecs_list_tasks_rules[];
extern const struct field_rule ecs_protect_tasks_rules[];
extern const struct field_rule ecs_task_rules[];
extern const struct field_rule ecs_express_rules[];
extern const struct field_rule ecs_create_service_rules[];
extern const struct field_rule ecs_update_service_rules[];
extern const struct field_rule ecs_deployment_rules[];
extern const struct field_rule ecs_service_rules[];
extern const struct field_rule ecs_instance_rules[];
extern const struct field_rule ecs_attribute_rules[];

/* Renderers: fill the response from the tables (render.h). */
int render_create_cluster(struct render *render);
int render_describe_clusters(struct render *render);
int render_list_clusters(struct render *render);
int render_delete_cluster(struct render *render);
int render_update_cluster(struct render *render);
int render_update_cluster_settings(struct render *render);
int render_register_task_definition(struct render *render);
int render_describe_task_definition(struct render *render);
int render_list_task_definitions(struct render *render);
int render_list_task_definition_families(struct render *render);
int render_deregister_task_definition(struct render *render);
int render_delete_task_definitions(struct render *render);
int render_run_task(struct render *render);
int render_start_task(struct render *render);
int render_create_capacity_provider(struct render *render);
int render_describe_capacity_providers(struct render *render);
int render_update_capacity_provider(struct render *render);
int render_delete_capacity_provider(struct render *render);
int render_put_cluster_capacity_providers(struct render *render);
int render_stop_task(struct render *render);
int render_describe_tasks(struct render *render);
int render_list_tasks(struct render *render);
int render_create_service(struct render *render);
int render_update_service(struct render *render);
int render_describe_services(struct render *render);
int render_list_services(struct render *render);
int render_list_services_by_namespace(struct render *render);
int render_execute_command(struct render *render);
int render_delete_service(struct render *render);
int render_list_service_deployments(struct render *render);
int render_describe_service_deployments(struct render *render);
int render_describe_service_revisions(struct render *render);
int render_stop_service_deployment(struct render *render);
int render_continue_service_deployment(struct render *render);
int render_create_express(struct render *render);
int render_update_express(struct render *render);
int render_describe_express(struct render *render);
int render_delete_express(struct render *render);
int render_create_task_set(struct render *render);
int render_update_task_set(struct render *render);
int render_delete_task_set(struct render *render);
int render_describe_task_sets(struct render *render);
int render_update_service_primary_task_set(struct render *render);
int render_list_container_instances(struct render *render);
int render_describe_container_instances(struct render *render);
int render_update_container_instances_state(struct render *render);
int render_deregister_container_instance(struct render *render);
int render_put_attributes(struct render *render);
int render_delete_attributes(struct render *render);
int render_list_attributes(struct render *render);
int render_get_task_protection(struct render *render);
int render_update_task_protection(struct render *render);
int render_tag_resource(struct render *render);
int render_untag_resource(struct render *render);
int render_list_tags_for_resource(struct render *render);
int render_put_account_setting(struct render *render);
int render_put_account_setting_default(struct render *render);
int render_delete_account_setting(struct render *render);
int render_list_account_settings(struct render *render);

/* Add the ecs:cluster key and the resource's tag keys to a requirement on an ECS resource. */
int access_ecs_keys(struct access *access, struct access_need *need, const char *cluster);

/* IAM permissions that the operations require (access.h). access_ecs() is the default. */
access_collector access_ecs, access_ecs_cluster, access_list_tasks, access_definitions,
    access_register_task_definition, access_run_task, access_express, access_service,
    access_task_set, access_rollout, access_capacity_provider, access_attributes,
    access_execute_command;
/* Require what access_definition_tasks() does for each of a service's deployments. */
int access_deployed_tasks(struct access *access, uint64_t service_seq);

/* Each of these four requires the rights to what a task is given (task_rights.h). `text` names a
 * task definition, which need not exist. */
/* Also require iam:PassRole for its roles. `text` may be NULL. */
int access_definition_tasks(struct access *access, const char *text);
/* For another API that starts it in the default cluster: also require ecs:RunTask on it. */
int access_definition_start(struct access *access, const char *text);
/* For the target of a rule or schedule. Its overrides also reach revisions that are registered
 * later, unless `text` names one that exists. `text` may be NULL. */
int access_definition_target(struct access *access, const char *text, bool has_overrides);
/* For a command in a running task. Both records may be NULL. */
int access_task_command(struct access *access, const State__Task *task,
                        const State__TaskDefinition *definition);
/* Require an action on all task sets of a service. */
int access_task_sets(struct access *access, const char *action, const char *cluster,
                     const char *service);
/* Require the right to change the listener rules of an Ecs__AdvancedConfiguration. */
use_collector access_listener_rules;
/* Require the permission to fetch the secret or parameter that a task definition's `valueFrom`
 * names. */
int access_value(struct access *access, const char *value_from);

/* Express services: prepare a request, and compose the steps that are still missing
 * (operation.compose). */
int prepare_create_express(ProtobufCMessage *request, random_source *random_fill, char *secret);
operation_composer compose_create_express, compose_update_express, compose_delete_express;

/* Check services against target groups (state/tables_check.h). */
int check_target_groups(struct tables_check *check);

/* Apply a command from the Raft log to the tables (state/apply_internal.h). */
command_applier apply_bootstrap;
command_applier apply_create_cluster;
command_applier apply_delete_cluster;
command_applier apply_update_cluster;
command_applier apply_register_task_definition;
command_applier apply_delete_task_definitions;
command_applier apply_deregister_task_definition;
command_applier apply_run_task;
command_applier apply_start_task;
command_applier apply_create_capacity_provider;
command_applier apply_update_capacity_provider;
command_applier apply_delete_capacity_provider;
command_applier apply_put_cluster_capacity_providers;
command_applier apply_stop_task;
command_applier apply_create_service;
command_applier apply_update_service;
command_applier apply_delete_service;
command_applier apply_register_worker;
command_applier apply_lose_workers;
command_applier apply_expire_leases;
command_applier apply_end_flapping;
command_applier apply_remove_task_definitions;
command_applier apply_put_attributes;
command_applier apply_delete_attributes;
command_applier apply_report_tasks;
command_applier apply_report_workers;
command_applier apply_report_health;
command_applier apply_report_targets;
command_applier apply_place_tasks;
command_applier apply_stop_tasks;
command_applier apply_note_service;
command_applier apply_continue_service_deployment;
command_applier apply_create_task_set;
command_applier apply_update_task_set;
command_applier apply_delete_task_set;
command_applier apply_update_service_primary_task_set;
command_applier apply_stop_service_deployment;
command_applier apply_replace_authority;
command_applier apply_update_container_instances_state;
command_applier apply_deregister_container_instance;
command_applier apply_move_tasks;
command_applier apply_tag_resource;
command_applier apply_untag_resource;
command_applier apply_put_account_setting;
command_applier apply_put_account_setting_default;
command_applier apply_delete_account_setting;
command_applier apply_update_task_protection;
