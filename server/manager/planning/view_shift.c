#include "server/manager/planning/view_shift.h"

#include <assert.h>
#include <stdlib.h>

#include "server/base/mem.h"

#define MINUTE_MS UINT64_C(60000)

/* ECS's defaults. */
enum {
    LINEAR_STEP = 100, /* Tenths of a percent. */
    LINEAR_BAKE_MINUTES = 6,
    CANARY_STEP = 50,
    CANARY_BAKE_MINUTES = 10,
};

/* How long CodeDeploy waits for tasks. */
#define CODE_DEPLOY_TIMEOUT_MS (60 * MINUTE_MS)

static_assert((int)SHIFT_RECONCILE_SERVICE == (int)STATE__SHIFT_STAGE__SHIFT_RECONCILE_SERVICE &&
                  (int)SHIFT_CLEAN_UP == (int)STATE__SHIFT_STAGE__SHIFT_CLEAN_UP,
              "the stage numbers are stored on disk");

static uint64_t minutes_ms(bool has, int32_t minutes, int32_t otherwise)
{
    int32_t chosen = has ? minutes : otherwise;

    return chosen > 0 ? (uint64_t)chosen * MINUTE_MS : 0;
}

static uint32_t step_of(bool has, double percent, uint32_t otherwise)
{
    uint32_t step = has && percent > 0 && percent <= 100 ? (uint32_t)(percent * 10 + 0.5) : 0;

    return step ? step : otherwise;
}

static struct shift_config config_of(const Ecs__DeploymentConfiguration *configuration)
{
    struct shift_config config = {.first_step = SHIFT_ALL, .later_step = SHIFT_ALL};
    const Ecs__LinearConfiguration default_linear = ECS__LINEAR_CONFIGURATION__INIT;
    const Ecs__CanaryConfiguration default_canary = ECS__CANARY_CONFIGURATION__INIT;
    const Ecs__LinearConfiguration *linear = &default_linear;
    const Ecs__CanaryConfiguration *canary = &default_canary;

    if (!configuration)
        return config;
    if (configuration->linear_configuration)
        linear = configuration->linear_configuration;
    if (configuration->canary_configuration)
        canary = configuration->canary_configuration;
    config.bake_ms =
        minutes_ms(configuration->has_bake_time_in_minutes, configuration->bake_time_in_minutes, 0);
    if (configuration->strategy == ECS__DEPLOYMENT_STRATEGY__VALUE__LINEAR) {
        config.first_step = config.later_step =
            step_of(linear->has_step_percent, linear->step_percent, LINEAR_STEP);
        config.step_bake_ms = minutes_ms(linear->has_step_bake_time_in_minutes,
                                         linear->step_bake_time_in_minutes, LINEAR_BAKE_MINUTES);
    } else if (configuration->strategy == ECS__DEPLOYMENT_STRATEGY__VALUE__CANARY) {
        config.first_step =
            step_of(canary->has_canary_percent, canary->canary_percent, CANARY_STEP);
        config.step_bake_ms = minutes_ms(canary->has_canary_bake_time_in_minutes,
                                         canary->canary_bake_time_in_minutes, CANARY_BAKE_MINUTES);
    }
    return config;
}

static struct shift_hook hook_of(const Ecs__DeploymentLifecycleHookDetail *detail)
{
    struct shift_hook hook = {
        .state = SHIFT_HOOK_WAITS,
        .on_timeout =
            detail->timeout_action == ECS__DEPLOYMENT_LIFECYCLE_HOOK_ACTION__VALUE__CONTINUE
                ? SHIFT_HOOK_CONTINUES
                : SHIFT_HOOK_ROLLS_BACK,
        .expires_ms = (uint64_t)detail->expires_at,
    };

    if (detail->status == ECS__DEPLOYMENT_LIFECYCLE_HOOK_STATUS__VALUE__SUCCEEDED)
        hook.state = SHIFT_HOOK_CONTINUES;
    else if (detail->status == ECS__DEPLOYMENT_LIFECYCLE_HOOK_STATUS__VALUE__FAILED)
        hook.state = SHIFT_HOOK_ROLLS_BACK;
    return hook;
}

void view_shift_of(const State__ServiceDeployment *record, struct view_shift *out)
{
    const State__Shift *shift = record->shift;
    struct shift_config config = config_of(record->configuration);
    struct shift_hook *hooks = mem_new_array(struct shift_hook, shift->n_hooks);

    for (size_t i = 0; i < shift->n_hooks; i++)
        hooks[i] = hook_of(shift->hooks[i]);
    if (shift->baked)
        config.bake_ms = 0;
    if (record->code_deployment_id[0])
        config.timeout_ms = CODE_DEPLOY_TIMEOUT_MS;
    *out = (struct view_shift){
        .config = config,
        .at = {.stage = (enum shift_stage)shift->stage,
               .since_ms = shift->since_ms,
               .production = shift->production,
               .test = shift->test,
               .back = shift->back},
        .step = shift->step,
        .blue_seq = shift->source_seq,
        .green_seq = record->deployment_seq,
        .give_up = shift->given_up,
        .held_until_ms = shift->halted ? SHIFT_NEVER : shift->held_until_ms,
        .hooks = hooks,
        .hook_count = shift->n_hooks,
    };
}

void view_shift_fini(struct view_shift *shift)
{
    free((void *)(uintptr_t)shift->hooks);
    *shift = (struct view_shift){0};
}

uint32_t view_shift_desired(const struct view_shift *shift, uint64_t deployment_seq,
                            uint32_t service_desired)
{
    if (deployment_seq == shift->green_seq)
        return shift_green_runs(&shift->at) ? service_desired : 0;
    if (deployment_seq == shift->blue_seq)
        return shift_blue_runs(&shift->at) ? service_desired : 0;
    return 0;
}
