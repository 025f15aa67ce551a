/*
 * Declarations shared by the files that handle CodeDeploy's read operations.
 */
#pragma once

#include "server/api/codedeploy/tables.h"

/* Load a record that the caller frees, or refuse with CodeDeploy's error. */
int need_application(struct render *render, const char *name, State__CodeApplication **out);
int need_group(struct render *render, const State__CodeApplication *application, const char *name,
               State__DeploymentGroup **out);

/* Add the group's last attempted deployment, its last successful one, and the revision that the
 * latter deployed. */
int last_deployments(struct render *render, const State__DeploymentGroup *group,
                     Codedeploy__DeploymentGroupInfo *info);
