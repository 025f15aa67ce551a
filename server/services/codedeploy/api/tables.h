/*
 * The tables of CodeDeploy's applications, deployment groups and deployments.
 */
#pragma once

#include "proto/codedeploy_state.pb-c.h"
#include "server/api/kit/resource.h"

RECORD(CodeApplication, code_application);
RECORD(DeploymentGroup, deployment_group);
RECORD(CodeDeployment, code_deployment);

extern const struct record_table code_application_table, code_deployment_table;
/* Keyed by the application's id and the group's name. */
extern const struct record_table deployment_group_table;

extern const struct api_resource code_application_kind; /* Finds by name. */

#define CODE_GROUP_ABSENT      "No Deployment Group found for name: %.100s"
#define CODE_DEPLOYMENT_ABSENT "The deployment %.32s could not be found"
