#include "server/model/task/target_health.h"

State__HealthState targets_health(const State__TaskStatus *status)
{
    size_t healthy = 0;

    if (status->n_targets == 0)
        return STATE__HEALTH_STATE__HEALTH_NONE;
    for (size_t i = 0; i < status->n_targets; i++) {
        const State__TargetHealth *health = status->targets[i]->health;

        if (health && health->state == STATE__HEALTH_STATE__HEALTH_UNHEALTHY)
            return STATE__HEALTH_STATE__HEALTH_UNHEALTHY;
        healthy += health && health->state == STATE__HEALTH_STATE__HEALTH_HEALTHY;
    }
    return healthy == status->n_targets ? STATE__HEALTH_STATE__HEALTH_HEALTHY
                                        : STATE__HEALTH_STATE__HEALTH_UNKNOWN;
}
