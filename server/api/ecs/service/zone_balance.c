#include "server/api/ecs/service/zone_balance.h"

#include <string.h>

#define ZONE_ATTRIBUTE "ecs.availability-zone"

/* Match "attribute:ecs.availability-zone", with or without the prefix. */
static bool names_zone(const char *field)
{
    static const char prefix[] = "attribute:";

    if (!field)
        return false;
    if (strncmp(field, prefix, strlen(prefix)) == 0)
        field += strlen(prefix);
    return strcmp(field, ZONE_ATTRIBUTE) == 0;
}

static bool spreads_over_zones(const Ecs__PlacementStrategy *strategy)
{
    return strategy->has_type && strategy->type == ECS__PLACEMENT_STRATEGY_TYPE__VALUE__spread &&
           names_zone(strategy->field);
}

static bool is_bound_to_zones(const Ecs__CreateServiceRequest *spec)
{
    for (size_t i = 0; i < spec->n_placement_constraints; i++) {
        const char *expression = spec->placement_constraints[i]->expression;

        if (expression && strstr(expression, ZONE_ATTRIBUTE))
            return true;
    }
    return false;
}

const char *balance_unsupported_reason(const Ecs__CreateServiceRequest *spec)
{
    const Ecs__DeploymentConfiguration *configuration = spec->deployment_configuration;
    const Ecs__DeploymentController *controller = spec->deployment_controller;

    if (controller && controller->has_type &&
        controller->type != ECS__DEPLOYMENT_CONTROLLER_TYPE__VALUE__ECS)
        return "a deployment controller other than ECS.";
    if (spec->has_scheduling_strategy &&
        spec->scheduling_strategy != ECS__SCHEDULING_STRATEGY__VALUE__REPLICA)
        return "the scheduling strategy DAEMON.";
    if (configuration && configuration->has_maximum_percent &&
        configuration->maximum_percent <= 100)
        return "a maximumPercent of 100.";
    if (spec->n_placement_strategy > 0 && !spreads_over_zones(spec->placement_strategy[0]))
        return "a first placement strategy other than spread over attribute:" ZONE_ATTRIBUTE ".";
    if (is_bound_to_zones(spec))
        return "placement constraints on attribute:" ZONE_ATTRIBUTE ".";
    return NULL;
}

bool balance_is_enabled(const Ecs__CreateServiceRequest *spec)
{
    if (spec->has_availability_zone_rebalancing &&
        spec->availability_zone_rebalancing != ECS__AVAILABILITY_ZONE_REBALANCING__VALUE__ENABLED)
        return false;
    return !balance_unsupported_reason(spec);
}
