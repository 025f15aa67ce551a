/* Validates capacity providers and the strategies that use them. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proto/codec/message.h"
#include "proto/limits/api.h"
#include "proto/limits/ecs.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/checks.h"
#include "server/model/arn/arn.h"
#include "server/model/task/provider.h"

/* ---- strategies */

static const struct field_rule item_rules[] = {
    {"capacity_provider", .missing = "The capacity provider of a strategy can not be blank.",
     .valid = name_is_valid, .error = "Invalid capacity provider: {value}"},
    {"weight", .max = LIMIT_PROVIDER_WEIGHT},
    {"base_count", .max = LIMIT_PROVIDER_BASE},
    {0},
};

static void check_providers_differ(struct check *check, const void *earlier, const void *element)
{
    const Ecs__CapacityProviderStrategyItem *other = earlier, *item = element;

    if (strcmp(item->capacity_provider, other->capacity_provider) == 0)
        check_parameter(check,
                        "The capacity provider " QUOTED " is in the strategy more than once.",
                        item->capacity_provider);
}

static void check_strategy(struct check *check, size_t count, const void *elements)
{
    Ecs__CapacityProviderStrategyItem *const *items = elements;
    size_t bases = 0, fargates = 0;

    for (size_t i = 0; i < count; i++) {
        bases += items[i]->has_base_count && items[i]->base_count > 0;
        fargates += provider_is_fargate(items[i]->capacity_provider);
    }
    if (bases > 1)
        check_parameter(check, "Only one capacity provider in a capacity provider strategy can "
                               "have a base defined.");
    if (fargates > 0 && fargates < count)
        check_parameter(check, "A capacity provider strategy cannot contain a mix of capacity "
                               "providers using Auto Scaling groups and Fargate providers. Specify "
                               "one or the other and try again.");
}

static void check_weights(struct check *check, size_t count, const void *elements)
{
    Ecs__CapacityProviderStrategyItem *const *items = elements;
    size_t weights = 0;

    for (size_t i = 0; i < count; i++)
        weights += items[i]->has_weight && items[i]->weight > 0;
    if (count > 1 && weights == 0)
        check_parameter(check, "At least one capacity provider in a capacity provider strategy "
                               "must have a weight greater than 0.");
}

static void check_capacity_choice(struct check *check, const void *request)
{
    if (message_has_value(request, "capacity_provider_strategy") &&
        message_has_value(request, "launch_type"))
        check_parameter(check, "Specifying both a launch type and capacity provider strategy is "
                               "not supported. Remove one and try again.");
}

const struct field_rule ecs_capacity_rules[] = {
    {.except = "UpdateService", .check = check_capacity_choice},
    {"capacity_provider_strategy", .max = LIMIT_PROVIDERS, .rules = item_rules,
     .pair = check_providers_differ, .list = check_strategy},
    {"capacity_provider_strategy", .list = check_weights},
    {0},
};

/* A cluster's default strategy may lack weights. Only its use is then refused. */
const struct field_rule ecs_default_capacity_rules[] = {
    {"capacity_providers", .max = LIMIT_PROVIDERS,
     .error = "The maximum number of capacity providers per cluster has been exceeded."},
    {"capacity_providers", .valid = name_is_valid, .error = "Invalid capacity provider: {value}"},
    {"default_capacity_provider_strategy", .name = "capacityProviderStrategy",
     .max = LIMIT_PROVIDERS, .rules = item_rules, .pair = check_providers_differ,
     .list = check_strategy},
    {0},
};

/* ---- managed scaling */

static void check_steps(struct check *check, const void *message)
{
    const Ecs__ManagedScaling *scaling = message;

    if (scaling->has_minimum_scaling_step_size && scaling->has_maximum_scaling_step_size &&
        scaling->minimum_scaling_step_size > scaling->maximum_scaling_step_size)
        check_parameter(check, "minimumScalingStepSize cannot be greater than "
                               "maximumScalingStepSize.");
}

static const struct field_rule managed_scaling_rules[] = {
    {"target_capacity", .min = 1, .max = 100},
    {"minimum_scaling_step_size", .min = 1, .max = LIMIT_SCALING_STEP},
    {"maximum_scaling_step_size", .min = 1, .max = LIMIT_SCALING_STEP},
    {"instance_warmup_period", .max = LIMIT_WARMUP_S},
    {.check = check_steps},
    {0},
};

static void check_protection(struct check *check, const void *message)
{
    const Ecs__AutoScalingGroupProvider *group = message;
    const Ecs__ManagedScaling *scaling = group->managed_scaling;

    if (group->has_managed_termination_protection &&
        group->managed_termination_protection ==
            ECS__MANAGED_TERMINATION_PROTECTION__VALUE__ENABLED &&
        !(scaling && scaling->has_status &&
          scaling->status == ECS__MANAGED_SCALING_STATUS__VALUE__ENABLED))
        check_parameter(check, "The managed termination protection setting for the capacity "
                               "provider is invalid. To enable managed termination protection, "
                               "enable managed scaling.");
}

/* ---- the operations */

static bool is_new_name(const char *name)
{
    return name_is_valid(name) && strncasecmp(name, "aws", 3) != 0 &&
           strncasecmp(name, "ecs", 3) != 0 && strncasecmp(name, "fargate", 7) != 0;
}

static void check_pool(struct check *check, const void *request)
{
    if (!name_is_valid(provider_pool(request)))
        check_parameter(check, "The Auto Scaling group ARN is invalid: it must end in the name of "
                               "a worker pool, made of letters, numbers, hyphens and underscores.");
}

static const struct field_rule group_rules[] = {
    {"auto_scaling_group_arn", .only = "CreateCapacityProvider", .max = LIMIT_REASON_CHARS},
    {"managed_scaling", .rules = managed_scaling_rules},
    {.only = "CreateCapacityProvider", .check = check_protection},
    {0},
};

/* Check the name or ARN of an existing provider. */
static void check_provider(struct check *check, const char *text)
{
    char *name = NULL;

    if (!text || !*text)
        check_parameter(check, "Capacity provider can not be blank.");
    else if (provider_parse(text, &name) == PROVIDER_MALFORMED)
        check_parameter(check, "Invalid capacity provider: " QUOTED, text);
    free(name);
}

const struct field_rule ecs_provider_rules[] = {
    {"name", .only = "CreateCapacityProvider",
     .missing = "The name of a capacity provider can not be blank.", .valid = is_new_name,
     .error = "Invalid capacity provider name: {value}. It must have up to 255 letters, numbers, "
              "hyphens and underscores, and must not begin with \"aws\", \"ecs\" or \"fargate\"."},
    {"name", .only = "UpdateCapacityProvider", .text = check_provider},
    {"capacity_provider", .text = check_provider},
    {"capacity_providers", .max = LIMIT_PAGE, .text = check_provider},
    {"cluster", .only = "DescribeCapacityProviders", .text = check_cluster},
    {"cluster", .only = "CreateCapacityProvider UpdateCapacityProvider", .unsupported = true,
     .name = "cluster, which is for managed instances,"},
    {"auto_scaling_group_provider", .missing = "autoScalingGroupProvider can not be null."},
    {.only = "CreateCapacityProvider", .check = check_pool},
    {"auto_scaling_group_provider", .rules = group_rules},
    {"max_results", .min = 1, .max = LIMIT_PROVIDERS_PAGE},
    {"tags", .tags = true},
    {0},
};
