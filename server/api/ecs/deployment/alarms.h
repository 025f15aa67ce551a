/*
 * deploymentConfiguration.alarms: a deployment fails if one of these CloudWatch alarms fires before
 * it completes.
 *
 * As in ECS, the alarms are polled: the leader scans for such deployments outside the core thread,
 * and proposes a FailDeployment for each. So an alarm's state change costs apply nothing, however
 * many services name the alarm.
 */
#pragma once

#include "proto/command.pb-c.h"
#include "server/api/state/tables.h"

#define DEPLOYMENT_ALARMS_NEED_ECS                                                                 \
    "Deployment alarms can only be used for services with an ECS deployment controller."

struct apply;
struct loaded;

/* Return the configuration's alarms, or NULL if they are not enabled. `configuration` may be
 * NULL. */
static inline const Ecs__DeploymentAlarms *
deployment_alarms_of(const Ecs__DeploymentConfiguration *configuration)
{
    return configuration && configuration->alarms && configuration->alarms->enable
               ? configuration->alarms
               : NULL;
}

/* Find the deployments that watch an alarm that is in the ALARM state. The caller frees the array
 * *out and each command in it, even on failure. */
int deployment_alarms_poll(struct txn *txn, Command__FailDeployment ***out, size_t *out_count);

/* Call when a deployment starts, after its service deployment is stored. Decides whether it watches
 * the service's alarms, and sets its bake time. Nonexistent alarms are not an error, since a stack
 * may create them after the service, but a service event lists them. */
int deployment_alarms_begin(struct apply *a, struct loaded *service, State__Deployment *deployment);

/* Call when a deployment completes. Lists the alarms that still do not exist in a service event and
 * in the deployment's statusReason. */
int deployment_alarms_complete(struct apply *a, struct loaded *service,
                               const State__Deployment *deployment);

int apply_fail_deployment(struct apply *a, const Command__FailDeployment *body);
