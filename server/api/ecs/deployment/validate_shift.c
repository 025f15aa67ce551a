/* Validates the deployment strategies that shift traffic: BLUE_GREEN, LINEAR, CANARY. */
#include <math.h>

#include "proto/limits/ecs.h"
#include "server/api/ecs/checks.h"

enum {
    BAKE_MINUTES_MAX = 1440,
    PAUSE_MINUTES_MAX = 20160,
};

/* Require a multiple of 0.1, within floating-point tolerance. */
static void check_percent(struct check *check, const char *member, double percent, double min)
{
    double tenths = percent * 10;

    if (!(percent >= min && percent <= 100) || fabs(tenths - round(tenths)) >= 1e-6)
        check_parameter(check, "Invalid %s. Valid values are multiples of 0.1 from %.1f to 100.0.",
                        member, min);
}

static void check_linear(struct check *check, const Ecs__LinearConfiguration *linear)
{
    if (!linear)
        return;
    if (linear->has_step_percent)
        check_percent(check, "stepPercent", linear->step_percent, 3.0);
    check_range(check, "stepBakeTimeInMinutes", linear->has_step_bake_time_in_minutes,
                linear->step_bake_time_in_minutes, 0, BAKE_MINUTES_MAX);
}

static void check_canary(struct check *check, const Ecs__CanaryConfiguration *canary)
{
    if (!canary)
        return;
    if (canary->has_canary_percent)
        check_percent(check, "canaryPercent", canary->canary_percent, 0.1);
    check_range(check, "canaryBakeTimeInMinutes", canary->has_canary_bake_time_in_minutes,
                canary->canary_bake_time_in_minutes, 0, BAKE_MINUTES_MAX);
}

static bool may_pause_at(Ecs__DeploymentLifecycleHookStage__Value stage)
{
    return stage != ECS__DEPLOYMENT_LIFECYCLE_HOOK_STAGE__VALUE__TEST_TRAFFIC_SHIFT &&
           stage != ECS__DEPLOYMENT_LIFECYCLE_HOOK_STAGE__VALUE__PRODUCTION_TRAFFIC_SHIFT;
}

static void check_hook(struct check *check, const Ecs__DeploymentLifecycleHook *hook)
{
    const Ecs__DeploymentLifecycleHookTimeoutConfiguration *timeout = hook->timeout_configuration;

    check_unsupported(check,
                      !hook->has_target_type ||
                          hook->target_type !=
                              ECS__DEPLOYMENT_LIFECYCLE_HOOK_TARGET_TYPE__VALUE__PAUSE,
                      "lifecycleHooks[].targetType AWS_LAMBDA");
    if (hook->n_lifecycle_stages == 0)
        check_parameter(check, "lifecycleStages cannot be empty.");
    for (size_t i = 0; i < hook->n_lifecycle_stages; i++)
        if (!may_pause_at(hook->lifecycle_stages[i]))
            check_parameter(check, "PAUSE hooks cannot be configured at the TEST_TRAFFIC_SHIFT and "
                                   "PRODUCTION_TRAFFIC_SHIFT lifecycle stages.");
    if (timeout)
        check_range(check, "timeoutInMinutes", timeout->has_timeout_in_minutes,
                    timeout->timeout_in_minutes, 1, PAUSE_MINUTES_MAX);
}

static void check_strategy_members(struct check *check, const Ecs__DeploymentConfiguration *config)
{
    Ecs__DeploymentStrategy__Value strategy =
        config->has_strategy ? config->strategy : ECS__DEPLOYMENT_STRATEGY__VALUE__ROLLING;

    if (config->linear_configuration && strategy != ECS__DEPLOYMENT_STRATEGY__VALUE__LINEAR)
        check_parameter(check, "linearConfiguration is only valid with the LINEAR strategy.");
    if (config->canary_configuration && strategy != ECS__DEPLOYMENT_STRATEGY__VALUE__CANARY)
        check_parameter(check, "canaryConfiguration is only valid with the CANARY strategy.");
    check_unsupported(check,
                      config->n_lifecycle_hooks > 0 &&
                          strategy == ECS__DEPLOYMENT_STRATEGY__VALUE__ROLLING,
                      "lifecycleHooks with the ROLLING strategy");
    if (strategy == ECS__DEPLOYMENT_STRATEGY__VALUE__BLUE_GREEN &&
        !config->has_bake_time_in_minutes)
        check_parameter(check, "bakeTimeInMinutes is required with the BLUE_GREEN strategy.");
}

void check_shift(struct check *check, const Ecs__DeploymentConfiguration *config, bool is_complete)
{
    if (!config)
        return;
    if (is_complete || config->has_strategy)
        check_strategy_members(check, config);
    check_range(check, "bakeTimeInMinutes", config->has_bake_time_in_minutes,
                config->bake_time_in_minutes, 0, BAKE_MINUTES_MAX);
    check_linear(check, config->linear_configuration);
    check_canary(check, config->canary_configuration);
    check_count(check, "lifecycleHooks", config->n_lifecycle_hooks, LIMIT_LIFECYCLE_HOOKS);
    for (size_t i = 0; i < config->n_lifecycle_hooks && !check->problem; i++)
        check_hook(check, config->lifecycle_hooks[i]);
}
