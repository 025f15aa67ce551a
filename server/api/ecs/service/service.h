/*
 * Properties derived from a service's spec.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/ecs.pb-c.h"
#include "proto/state.pb-c.h"

/* Return whether the service's tasks are in task sets that an external controller creates, scales
 * and deletes. `spec` may be NULL. */
static inline bool service_is_external(const Ecs__CreateServiceRequest *spec)
{
    const Ecs__DeploymentController *controller = spec ? spec->deployment_controller : NULL;

    return controller && controller->has_type &&
           controller->type == ECS__DEPLOYMENT_CONTROLLER_TYPE__VALUE__EXTERNAL;
}

/* Return whether the service gets new revisions only from CodeDeploy. `spec` may be NULL. */
static inline bool service_is_code_deploy(const Ecs__CreateServiceRequest *spec)
{
    const Ecs__DeploymentController *controller = spec ? spec->deployment_controller : NULL;

    return controller && controller->has_type &&
           controller->type == ECS__DEPLOYMENT_CONTROLLER_TYPE__VALUE__CODE_DEPLOY;
}

/* Return whether the scheduling strategy is DAEMON. `spec` may be NULL. */
static inline bool daemon_requested(const Ecs__CreateServiceRequest *spec)
{
    return spec && spec->has_scheduling_strategy &&
           spec->scheduling_strategy == ECS__SCHEDULING_STRATEGY__VALUE__DAEMON;
}

/* Return the network configuration of a revision's tasks, or NULL. */
static inline const Ecs__NetworkConfiguration *
revision_network(const State__ServiceRevision *revision)
{
    if (revision->task_set)
        return revision->task_set->network_configuration;
    return revision->spec ? revision->spec->network_configuration : NULL;
}

/* Return a task set's desired count: its share of the service's count, rounded up. The share is in
 * hundredths of a percent. */
static inline uint32_t task_set_desired(uint32_t service_desired, uint32_t scale_permyriad)
{
    return (uint32_t)(((uint64_t)service_desired * scale_permyriad + 9999) / 10000);
}

/* Return a deployment's runningCount. A steady service's surplus are spare tasks on a flapping
 * worker (scheduler/service/absent.h). They do not count, so that waiters see it as stable.
 */
static inline uint32_t deployment_running_count(const State__Service *service,
                                                const State__Deployment *deployment,
                                                uint32_t desired)
{
    bool has_spares =
        service->steady && service->has_returned && deployment->running_count > desired;

    return has_spares ? desired : deployment->running_count;
}

/* Stopping tasks of a steady service are absent ones (task/lost.h), which do not count. */
static inline bool task_set_is_stable(const State__Service *service, const State__Deployment *set,
                                      uint32_t desired)
{
    return deployment_running_count(service, set, desired) == desired && set->pending_count == 0 &&
           (set->stopping_count == 0 || service->steady);
}
