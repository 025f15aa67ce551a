/* Validates capacity providers and the strategies that use them. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "proto/arn/arn.h"
#include "proto/limits/api.h"
#include "proto/limits/ecs.h"
#include "proto/task/provider.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/checks.h"

/* ---- strategies */

static void check_item(struct check *check, const Ecs__CapacityProviderStrategyItem *item)
{
    if (!item->capacity_provider || !*item->capacity_provider) {
        check_parameter(check, "The capacity provider of a strategy can not be blank.");
        return;
    }
    if (!name_is_valid(item->capacity_provider))
        check_parameter(check, "Invalid capacity provider: " QUOTED, item->capacity_provider);
    check_range(check, "weight", item->has_weight, item->weight, 0, LIMIT_PROVIDER_WEIGHT);
    check_range(check, "base", item->has_base_count, item->base_count, 0, LIMIT_PROVIDER_BASE);
}

static void check_repeated(struct check *check, size_t position,
                           Ecs__CapacityProviderStrategyItem *const *items)
{
    for (size_t i = 0; i < position && !check->problem; i++)
        if (strcmp(items[i]->capacity_provider, items[position]->capacity_provider) == 0)
            check_parameter(check,
                            "The capacity provider " QUOTED " is in the strategy more than once.",
                            items[i]->capacity_provider);
}

void check_default_strategy(struct check *check, size_t count,
                            Ecs__CapacityProviderStrategyItem *const *items)
{
    size_t bases = 0, fargates = 0;

    check_count(check, "capacityProviderStrategy", count, LIMIT_PROVIDERS);
    for (size_t i = 0; i < count && !check->problem; i++) {
        check_item(check, items[i]);
        if (check->problem)
            return;
        check_repeated(check, i, items);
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

void check_provider_strategy(struct check *check, size_t count,
                             Ecs__CapacityProviderStrategyItem *const *items)
{
    size_t weights = 0;

    check_default_strategy(check, count, items);
    for (size_t i = 0; i < count; i++)
        weights += items[i]->has_weight && items[i]->weight > 0;
    if (count > 1 && weights == 0)
        check_parameter(check, "At least one capacity provider in a capacity provider strategy "
                               "must have a weight greater than 0.");
}

void check_capacity_choice(struct check *check, size_t count,
                           Ecs__CapacityProviderStrategyItem *const *items, bool has_launch_type)
{
    if (count > 0 && has_launch_type)
        check_parameter(check, "Specifying both a launch type and capacity provider strategy is "
                               "not supported. Remove one and try again.");
    check_provider_strategy(check, count, items);
}

void check_providers(struct check *check, size_t count, char *const *names)
{
    if (count > LIMIT_PROVIDERS)
        check_parameter(check, "The maximum number of capacity providers per cluster has been "
                               "exceeded.");
    for (size_t i = 0; i < count && !check->problem; i++)
        if (!name_is_valid(names[i]))
            check_parameter(check, "Invalid capacity provider: " QUOTED, names[i]);
}

/* ---- managed scaling */

static void check_scaling(struct check *check, const Ecs__ManagedScaling *scaling)
{
    if (!scaling)
        return;
    check_range(check, "targetCapacity", scaling->has_target_capacity, scaling->target_capacity, 1,
                100);
    check_range(check, "minimumScalingStepSize", scaling->has_minimum_scaling_step_size,
                scaling->minimum_scaling_step_size, 1, LIMIT_SCALING_STEP);
    check_range(check, "maximumScalingStepSize", scaling->has_maximum_scaling_step_size,
                scaling->maximum_scaling_step_size, 1, LIMIT_SCALING_STEP);
    check_range(check, "instanceWarmupPeriod", scaling->has_instance_warmup_period,
                scaling->instance_warmup_period, 0, LIMIT_WARMUP_S);
    if (scaling->has_minimum_scaling_step_size && scaling->has_maximum_scaling_step_size &&
        scaling->minimum_scaling_step_size > scaling->maximum_scaling_step_size)
        check_parameter(check, "minimumScalingStepSize cannot be greater than "
                               "maximumScalingStepSize.");
}

static void check_protection(struct check *check, const Ecs__AutoScalingGroupProvider *group)
{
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

static void check_new_name(struct check *check, const char *name)
{
    if (!name || !*name)
        check_parameter(check, "The name of a capacity provider can not be blank.");
    else if (!name_is_valid(name) || strncasecmp(name, "aws", 3) == 0 ||
             strncasecmp(name, "ecs", 3) == 0 || strncasecmp(name, "fargate", 7) == 0)
        check_parameter(check,
                        "Invalid capacity provider name: " QUOTED
                        ". It must have up to 255 letters, numbers, hyphens and underscores, and "
                        "must not begin with \"aws\", \"ecs\" or \"fargate\".",
                        name);
}

static void check_no_cluster(struct check *check, const char *cluster)
{
    check_unsupported(check, cluster && *cluster, "cluster, which is for managed instances,");
}

void validate_create_capacity_provider(struct check *check, const void *message)
{
    const Ecs__CreateCapacityProviderRequest *request = message;

    check_new_name(check, request->name);
    check_no_cluster(check, request->cluster);
    if (!request->auto_scaling_group_provider)
        check_parameter(check, "autoScalingGroupProvider can not be null.");
    else if (!name_is_valid(provider_pool(request)))
        check_parameter(check, "The Auto Scaling group ARN is invalid: it must end in the name of "
                               "a worker pool, made of letters, numbers, hyphens and underscores.");
    else {
        check_length(check, "autoScalingGroupArn",
                     request->auto_scaling_group_provider->auto_scaling_group_arn,
                     LIMIT_REASON_CHARS);
        check_scaling(check, request->auto_scaling_group_provider->managed_scaling);
        check_protection(check, request->auto_scaling_group_provider);
    }
    check_tags(check, request->n_tags, request->tags);
}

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

void validate_update_capacity_provider(struct check *check, const void *message)
{
    const Ecs__UpdateCapacityProviderRequest *request = message;

    check_provider(check, request->name);
    check_no_cluster(check, request->cluster);
    if (!request->auto_scaling_group_provider)
        check_parameter(check, "autoScalingGroupProvider can not be null.");
    else
        check_scaling(check, request->auto_scaling_group_provider->managed_scaling);
}

void validate_delete_capacity_provider(struct check *check, const void *message)
{
    const Ecs__DeleteCapacityProviderRequest *request = message;

    check_provider(check, request->capacity_provider);
}

void validate_describe_capacity_providers(struct check *check, const void *message)
{
    const Ecs__DescribeCapacityProvidersRequest *request = message;

    check_count(check, "capacityProviders", request->n_capacity_providers, LIMIT_PAGE);
    for (size_t i = 0; i < request->n_capacity_providers && !check->problem; i++)
        check_provider(check, request->capacity_providers[i]);
    check_cluster(check, request->cluster);
    check_range(check, "maxResults", request->has_max_results, request->max_results, 1,
                LIMIT_PROVIDERS_PAGE);
}

void validate_put_cluster_capacity_providers(struct check *check, const void *message)
{
    const Ecs__PutClusterCapacityProvidersRequest *request = message;

    check_cluster(check, request->cluster);
    check_providers(check, request->n_capacity_providers, request->capacity_providers);
    check_default_strategy(check, request->n_default_capacity_provider_strategy,
                           request->default_capacity_provider_strategy);
}
