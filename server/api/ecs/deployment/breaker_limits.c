#include "server/api/ecs/deployment/breaker_limits.h"

/* ECS's defaults. */
enum {
    PERCENT = 50,
    THRESHOLD_MIN = 3,
    THRESHOLD_MAX = 200,
};

static const Ecs__DeploymentCircuitBreaker none = ECS__DEPLOYMENT_CIRCUIT_BREAKER__INIT;

static const Ecs__DeploymentCircuitBreaker *breaker_of(const State__Service *service)
{
    const Ecs__DeploymentConfiguration *configuration =
        service->spec ? service->spec->deployment_configuration : NULL;

    return configuration && configuration->deployment_circuit_breaker
               ? configuration->deployment_circuit_breaker
               : &none;
}

bool breaker_watches(const State__Service *service, const State__Deployment *deployment)
{
    const Ecs__DeploymentCircuitBreaker *breaker = breaker_of(service);

    return breaker->has_enable && breaker->enable && !deployment->task_set &&
           deployment->seq == service->primary_deployment_seq &&
           deployment->rollout_state == STATE__ROLLOUT_STATE__ROLLOUT_IN_PROGRESS &&
           deployment->rolls_back_seq == 0;
}

static uint64_t clamp_threshold(uint64_t tasks)
{
    if (tasks < THRESHOLD_MIN)
        return THRESHOLD_MIN;
    return tasks > THRESHOLD_MAX ? THRESHOLD_MAX : tasks;
}

uint32_t breaker_threshold(const State__Service *service)
{
    const Ecs__ThresholdConfiguration *config = breaker_of(service)->threshold_configuration;
    Ecs__ThresholdType__Value type =
        config && config->has_type ? config->type : ECS__THRESHOLD_TYPE__VALUE__BOUNDED_PERCENT;
    uint64_t value =
        config && config->has_value && config->value > 0 ? (uint64_t)config->value : PERCENT;
    uint64_t tasks = (value * service->desired_count + 99) / 100;

    if (type == ECS__THRESHOLD_TYPE__VALUE__COUNT)
        tasks = value;
    if (type == ECS__THRESHOLD_TYPE__VALUE__BOUNDED_PERCENT)
        tasks = clamp_threshold(tasks);
    return tasks > 0 ? (uint32_t)tasks : 1;
}

bool breaker_rolls_back(const State__Service *service)
{
    return breaker_of(service)->has_rollback && breaker_of(service)->rollback;
}

bool breaker_resets(const State__Service *service)
{
    return !breaker_of(service)->has_reset_on_healthy_task ||
           breaker_of(service)->reset_on_healthy_task;
}

bool deployment_needs_healthy_task(const State__Service *service,
                                   const State__Deployment *deployment)
{
    if (deployment->consecutive_failures > 0)
        return true;
    return breaker_watches(service, deployment) &&
           (!deployment->proven || (deployment->breaker_failures > 0 && breaker_resets(service)));
}

uint64_t breaker_back_off_ms(uint32_t failures)
{
    uint64_t ms = BACK_OFF_FIRST_MS;

    for (uint32_t i = 1; i < failures && ms < BACK_OFF_MAX_MS; i++)
        ms *= 2;
    return ms < BACK_OFF_MAX_MS ? ms : BACK_OFF_MAX_MS;
}
