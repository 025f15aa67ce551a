/*
 * The operations and commands of CodeDeploy: blue/green deployments of ECS services with the
 * deployment controller CODE_DEPLOY. operations.c has a row for each.
 *
 * A deployment is implemented as a traffic-shifting ECS service deployment (ecs/deployment). The
 * deployment group's settings become its strategy, and its progress is read from its record.
 */
#pragma once

#include "server/api/operation.h"

extern const struct api_definition code_deploy_api;

/* Request validators (validate_check.h). */
validate_operation validate_create_application;
validate_operation validate_update_application;
validate_operation validate_code_application; /* For requests that only name an application. */
validate_operation validate_list_code_names;  /* For requests that only have a page token. */
validate_operation validate_batch_get_applications;
validate_operation validate_create_deployment_group;
validate_operation validate_update_deployment_group;
validate_operation validate_get_deployment_group;
validate_operation validate_delete_deployment_group;
validate_operation validate_batch_get_deployment_groups;
validate_operation validate_create_deployment;
validate_operation validate_stop_deployment;
validate_operation validate_continue_deployment;
validate_operation validate_get_deployment;
validate_operation validate_batch_get_deployments;
validate_operation validate_list_deployments;
validate_operation validate_get_deployment_config;
validate_operation validate_get_deployment_target;
validate_operation validate_list_deployment_targets;
validate_operation validate_batch_get_deployment_targets;
validate_operation validate_tag_code_resource;
validate_operation validate_untag_code_resource;
validate_operation validate_list_tags_of_code_resource;

/* Build the command, adding ids and, for a deployment, the AppSpec parsed by app_spec_read(). */
command_builder build_change_code_deploy;

/* Renderers: fill the response from the tables (render.h). */
int render_get_application(struct render *render);
int render_list_applications(struct render *render);
int render_batch_get_applications(struct render *render);
int render_get_deployment_group(struct render *render);
int render_list_deployment_groups(struct render *render);
int render_batch_get_deployment_groups(struct render *render);
int render_get_deployment(struct render *render);
int render_batch_get_deployments(struct render *render);
int render_list_deployments(struct render *render);
int render_get_deployment_config(struct render *render);
int render_list_deployment_configs(struct render *render);
int render_get_deployment_target(struct render *render);
int render_list_deployment_targets(struct render *render);
int render_batch_get_deployment_targets(struct render *render);
int render_list_tags_of_code_resource(struct render *render);

/* IAM permissions that the operations require (access.h). */
access_collector access_code_deploy;

/* Apply a command from the Raft log to the tables (state/apply_internal.h). */
command_applier apply_change_code_deploy;

/* Check deployments against the service deployments that they started. */
int check_code_deploy(struct tables_check *check);
