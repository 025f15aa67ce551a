/*
 * Typed writes of CodeDeploy's records. See state/tables_write.h for the conventions.
 */
#pragma once

#include "server/api/codedeploy/tables.h"

int table_put_code_application(struct txn *txn, const State__CodeApplication *record);
int table_del_code_application(struct txn *txn, const State__CodeApplication *record);

int table_put_deployment_group(struct txn *txn, const State__DeploymentGroup *record);
int table_del_deployment_group(struct txn *txn, const State__DeploymentGroup *record);
/* Delete all groups of an application. */
int table_del_deployment_groups(struct txn *txn, const char *application_id);

int table_put_code_deployment(struct txn *txn, const State__CodeDeployment *record);
int table_del_code_deployment(struct txn *txn, const char *id);
