/*
 * The operations and commands of CodeDeploy: blue/green deployments of ECS services with the
 * deployment controller CODE_DEPLOY. operations.c has a row for each.
 *
 * A deployment is implemented as a traffic-shifting ECS service deployment (ecs/deployment). The
 * deployment group's settings become its strategy, and its progress is read from its record.
 */
#pragma once

#include "proto/codedeploy_state.pb-c.h"
#include "server/api/iam/service_role.h"
#include "server/api/kit/rules.h"
#include "server/api/operation.h"

extern const struct api_definition codedeploy_api;

/* Request validation rules (kit/rules.h). */
extern const struct field_rule code_deploy_rules[];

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

/* For renderers: load a group that the caller frees, or refuse with CodeDeploy's error. */
int need_group(struct render *render, const State__CodeApplication *application, const char *name,
               State__DeploymentGroup **out);
/* Add the group's last attempted deployment, its last successful one, and the revision that the
 * latter deployed. */
int last_deployments(struct render *render, const State__DeploymentGroup *group,
                     Codedeploy__DeploymentGroupInfo *info);

/* IAM permissions that the operations require (access.h). */
access_collector access_code_deploy;
/* Return what a group's role needs to deploy. It borrows *out_arn, which the caller frees. */
struct role_use group_role_use(const State__Settings *settings,
                               const Codedeploy__CreateDeploymentGroupRequest *spec,
                               char **out_arn);

/* Apply a command from the Raft log to the tables (state/apply_internal.h). */
command_applier apply_change_code_deploy;

/* Check deployments against the service deployments that they started. */
int check_code_deploy(struct tables_check *check);
