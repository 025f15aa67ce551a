/* Validates deployment strategies, and requests for deployments and revisions. */
#include <math.h>

#include "proto/limits/ecs.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/checks.h"
#include "server/base/text.h"
#include "server/model/arn/arn.h"

enum {
    BAKE_MINUTES_MAX = 1440,
    PAUSE_MINUTES_MAX = 20160,
};

/* ---- strategies that shift traffic: BLUE_GREEN, LINEAR, CANARY */

/* Require a multiple of 0.1, within floating-point tolerance. */
static void check_percent(struct check *check, const char *member, double percent, double min)
{
    double tenths = percent * 10;

    if (!(percent >= min && percent <= 100) || fabs(tenths - round(tenths)) >= 1e-6)
        check_parameter(check, "Invalid %s. Valid values are multiples of 0.1 from %.1f to 100.0.",
                        member, min);
}

static void check_step_percent(struct check *check, const void *message)
{
    const Ecs__LinearConfiguration *linear = message;

    if (linear->has_step_percent)
        check_percent(check, "stepPercent", linear->step_percent, 3.0);
}

static void check_canary_percent(struct check *check, const void *message)
{
    const Ecs__CanaryConfiguration *canary = message;

    if (canary->has_canary_percent)
        check_percent(check, "canaryPercent", canary->canary_percent, 0.1);
}

static bool may_pause_at(const char *stage)
{
    return !text_in_list(stage, CHOICES("TEST_TRAFFIC_SHIFT", "PRODUCTION_TRAFFIC_SHIFT"));
}

static const struct field_rule hook_rules[] = {
    {"target_type", .required = true, .choices = CHOICES("PAUSE"),
     NOT_SUPPORTED("lifecycleHooks[].targetType AWS_LAMBDA")},
    {"lifecycle_stages", .missing = "lifecycleStages cannot be empty.", .valid = may_pause_at,
     .error = "PAUSE hooks cannot be configured at the TEST_TRAFFIC_SHIFT and "
              "PRODUCTION_TRAFFIC_SHIFT lifecycle stages."},
    {"timeout_configuration",
     .rules = RULES({"timeout_in_minutes", .min = 1, .max = PAUSE_MINUTES_MAX})},
    {0},
};

static void check_strategy_members(struct check *check, const void *message)
{
    const Ecs__DeploymentConfiguration *config = message;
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

static bool has_strategy(const void *message)
{
    const Ecs__DeploymentConfiguration *config = message;

    return config->has_strategy;
}

const struct field_rule ecs_shift_rules[] = {
    {.only = "CreateService", .check = check_strategy_members},
    /* An update that omits the strategy leaves the service's, which only apply knows. */
    {.only = "UpdateService", .when = has_strategy, .check = check_strategy_members},
    {"bake_time_in_minutes", .max = BAKE_MINUTES_MAX},
    {"linear_configuration",
     .rules = RULES({.check = check_step_percent},
                    {"step_bake_time_in_minutes", .max = BAKE_MINUTES_MAX})},
    {"canary_configuration",
     .rules = RULES({.check = check_canary_percent},
                    {"canary_bake_time_in_minutes", .max = BAKE_MINUTES_MAX})},
    {"lifecycle_hooks", .max = LIMIT_LIFECYCLE_HOOKS, .rules = hook_rules},
    {0},
};

/* ---- the operations */

static void check_rollout(struct check *check, const char *kind, const char *arn)
{
    scope(arn_rollout_fini) struct arn_rollout parts = {0};

    if (arn_parse_rollout(arn, kind, &parts) == ARN_MALFORMED)
        check_parameter(check, "Invalid identifier: '" QUOTED "' is not a %s ARN.", arn, kind);
}

static void check_deployment_arn(struct check *check, const char *arn)
{
    check_rollout(check, "service-deployment", arn);
}

static void check_revision_arn(struct check *check, const char *arn)
{
    check_rollout(check, "service-revision", arn);
}

const struct field_rule ecs_deployment_rules[] = {
    {"service_deployment_arns", .missing = "serviceDeploymentArns cannot be empty.",
     .max = LIMIT_DESCRIBE_ROLLOUTS, .text = check_deployment_arn},
    {"service_revision_arns", .missing = "serviceRevisionArns cannot be empty.",
     .max = LIMIT_DESCRIBE_ROLLOUTS, .text = check_revision_arn},
    {"service_deployment_arn", .present = true, .error = "serviceDeploymentArn cannot be empty.",
     .text = check_deployment_arn},
    {"hook_id", .present = true, .error = "hookId cannot be empty."},
    {0},
};
