/*
 * Declarations shared by the files that apply ChangeCodeDeploy.
 */
#pragma once

#include "proto/codedeploy_state.pb-c.h"
#include "server/api/kit/tables_write.h"
#include "server/api/kit/tags.h"
#include "server/api/state/record_cache.h"
#include "server/services/codedeploy/api/tables.h"

/* Load a group that the caller frees, or refuse with CodeDeploy's error. */
int find_deployment_group(struct apply *a, const State__CodeApplication *application,
                          const char *name, State__DeploymentGroup **out);
/* Load the ACTIVE service that the group deploys. */
int find_group_service(struct apply *a, const Codedeploy__CreateDeploymentGroupRequest *spec,
                       struct loaded **out);

/* CreateDeployment, StopDeployment, ContinueDeployment. */
int create_code_deployment(struct apply *a, const Command__ChangeCodeDeploy *body);
int stop_code_deployment(struct apply *a, const Codedeploy__StopDeploymentRequest *request);
int continue_code_deployment(struct apply *a, const Codedeploy__ContinueDeploymentRequest *request);

/* Delete the deployments of a group that is being deleted. Active ones stop, without a rollback. */
int end_group_deployments(struct apply *a, const State__DeploymentGroup *group);
/* Delete one group of a deleted application (state/deletions.h). */
int deployment_group_remove(struct apply *a, const struct key *key);

/* If an update gives the group another service, note the old one for end_group_deployments(). The
 * list is short, and the deployments of a service that drops out of it end now. */
int remember_former_service(struct apply *a, const State__DeploymentGroup *before,
                            State__DeploymentGroup *group);
