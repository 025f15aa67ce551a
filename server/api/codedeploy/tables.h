/*
 * Typed reads of CodeDeploy's applications, deployment groups and deployments. See state/tables.h
 * for the conventions.
 */
#pragma once

#include "server/api/render.h"

RECORD(CodeApplication, code_application);
RECORD(DeploymentGroup, deployment_group);
RECORD(CodeDeployment, code_deployment);

/* Also returns TABLE_ABSENT for an invalid name. */
int table_code_application(struct txn *txn, const char *name, State__CodeApplication **out);
/* Iterate in order of name. */
int table_code_applications(struct txn *txn, const char *after_name,
                            int (*each)(void *context, const State__CodeApplication *record),
                            void *context);

/* Like table_code_application(), for a group within an application. */
int table_deployment_group(struct txn *txn, const char *application_id, const char *name,
                           State__DeploymentGroup **out);
/* An empty `application_id` selects the groups of all applications. */
int table_deployment_groups(struct txn *txn, const char *application_id, const char *after_name,
                            int (*each)(void *context, const State__DeploymentGroup *record),
                            void *context);

/* Also returns TABLE_ABSENT for an invalid id. */
int table_code_deployment(struct txn *txn, const char *id, State__CodeDeployment **out);
/* Iterate in order of id. Ids are random. */
int table_code_deployments(struct txn *txn,
                           int (*each)(void *context, const State__CodeDeployment *record),
                           void *context);
