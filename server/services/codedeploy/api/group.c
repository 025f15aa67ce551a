#include "server/services/codedeploy/api/group.h"

#include <string.h>

#include "proto/codec/message.h"
#include "server/api/elbv2/names.h"
#include "server/api/elbv2/words.h"
#include "server/api/kit/rules.h"
#include "server/api/render.h"
#include "server/base/text.h"
#include "server/services/codedeploy/api/configurations.h"

enum { WAIT_MINUTES_MAX = 2880 };

#define INVALID(NAME) COMMAND__ERROR_CODE__ERROR_INVALID_##NAME

/* ---- validation */

static void check_configuration(struct check *check, const char *name)
{
    if (name && !code_configuration(name))
        check_refuse(
            check, COMMAND__ERROR_CODE__ERROR_DEPLOYMENT_CONFIG_NOT_FOUND,
            "There is no deployment configuration " QUOTED
            " for ECS: use CodeDeployDefault.ECSAllAtOnce, or another from ListDeploymentConfigs.",
            name);
}

#define STYLE(value)                                                                               \
    .required = true, .choices = CHOICES(value), .code = INVALID(DEPLOYMENT_STYLE),                \
    .error = "For ECS deployment, the deployment type must be BLUE_GREEN, and deployment option "  \
             "must be WITH_TRAFFIC_CONTROL."
#define WAIT                                                                                       \
    .max = WAIT_MINUTES_MAX, .code = INVALID(BLUE_GREEN),                                          \
    .error = "{name} must be between 0 and {max}."

static const struct field_rule termination_rules[] = {
    {"action", .choices = CHOICES("", "TERMINATE"), .code = INVALID(BLUE_GREEN),
     .error = "terminateBlueInstancesOnDeploymentSuccess.action {value} is not supported by Cais: "
              "old tasks are stopped."},
    {"termination_wait_time_in_minutes", WAIT},
    {0},
};

static void check_timeout(struct check *check, const void *message)
{
    const Codedeploy__DeploymentReadyOption *ready = message;

    if (text_equals(ready->action_on_timeout, "STOP_DEPLOYMENT") &&
        ready->wait_time_in_minutes == 0)
        check_refuse(check, INVALID(BLUE_GREEN),
                     "waitTimeInMinutes must be at least 1 with STOP_DEPLOYMENT.");
}

static const struct field_rule ready_rules[] = {
    {"action_on_timeout", .choices = CHOICES("", "CONTINUE_DEPLOYMENT", "STOP_DEPLOYMENT"),
     .code = INVALID(BLUE_GREEN), .error = "{name} has the invalid value '{value}'."},
    {"wait_time_in_minutes", WAIT},
    {.check = check_timeout},
    {0},
};

static void check_route(struct check *check, const char *member,
                        const Codedeploy__TrafficRoute *route)
{
    if (!route || route->n_listener_arns != 1 ||
        balancing_arn_parse(route->listener_arns[0]).kind != BALANCING_LISTENER)
        check_refuse(check, INVALID(TARGET_GROUP_PAIR),
                     "%s.listenerArns must contain exactly one listener ARN.", member);
}

static void check_pair(struct check *check, const Codedeploy__TargetGroupPairInfo *pair)
{
    if (pair->n_target_groups != 2 || !pair->target_groups[0]->name ||
        !pair->target_groups[1]->name ||
        strcmp(pair->target_groups[0]->name, pair->target_groups[1]->name) == 0)
        check_refuse(check, INVALID(TARGET_GROUP_PAIR),
                     "targetGroups must name two different target groups.");
    check_route(check, "prodTrafficRoute", pair->prod_traffic_route);
    if (pair->test_traffic_route && pair->test_traffic_route->n_listener_arns > 0)
        check_route(check, "testTrafficRoute", pair->test_traffic_route);
}

static void check_balancers(struct check *check, const void *message)
{
    const Codedeploy__CreateDeploymentGroupRequest *spec = message;
    const struct code_configuration *steps = code_configuration(spec->deployment_config_name);
    const Codedeploy__TargetGroupPairInfo *pair = deployment_group_pair(spec);

    check_pair(check, pair);
    if (!check->problem && steps && steps->routing != CODE_ALL_AT_ONCE &&
        balancing_arn_parse(traffic_route_listener(pair->prod_traffic_route)).is_network)
        check_refuse(check, INVALID(TRAFFIC_ROUTING),
                     "Only ALB supports gradual traffic routing, use AllAtOnce Traffic routing "
                     "instead when you create/update Deployment group.");
}

#define ONE_SERVICE                                                                                \
    .required = true, .code = INVALID(ECS_SERVICE),                                                \
    .error = "ecsServices must name exactly one service and its cluster."

static const struct field_rule rollback_rules[] = {
    {"events", .code = COMMAND__ERROR_CODE__ERROR_VALIDATION,
     .choices = CHOICES(ROLLBACK_AFTER_FAILURE, ROLLBACK_AFTER_STOP, "DEPLOYMENT_STOP_ON_ALARM"),
     .error = "autoRollbackConfiguration has the invalid event '{value}'."},
    {0},
};

#define NEEDS_PAIR                                                                                 \
    .code = INVALID(LOAD_BALANCER_INFO),                                                           \
    .missing = "For ECS deployment group, loadBalancerInfo must be specified, with a "             \
               "targetGroupPairInfoList."

static const struct field_rule group_rules[] = {
    {"deployment_config_name", .text = check_configuration},
    {"auto_rollback_configuration", .rules = rollback_rules},
    {"outdated_instances_strategy", .choices = CHOICES("", "UPDATE", "IGNORE"),
     .code = COMMAND__ERROR_CODE__ERROR_VALIDATION,
     .error = "{name} has the invalid value '{value}'."},
    {"deployment_style", .rules = RULES({"deployment_type", STYLE("BLUE_GREEN")},
                                        {"deployment_option", STYLE("WITH_TRAFFIC_CONTROL")})},
    {"blue_green_deployment_configuration",
     .rules = RULES({"terminate_blue_instances_on_deployment_success", .rules = termination_rules},
                    {"deployment_ready_option", .rules = ready_rules})},
    {"ecs_services", ONE_SERVICE, .max = 1,
     .rules = RULES({"service_name", ONE_SERVICE}, {"cluster_name", ONE_SERVICE})},
    {"load_balancer_info", NEEDS_PAIR,
     .rules = RULES({"target_group_pair_info_list", NEEDS_PAIR, .max = 1,
                     .error = "{name} must have only one pair."})},
    {.check = check_balancers},
    {0},
};

void deployment_group_check(struct check *check,
                            const Codedeploy__CreateDeploymentGroupRequest *spec)
{
    check_rules(check, NULL, group_rules, &spec->base);
}

/* ---- defaults */

static void set_default(char **member, const char *value)
{
    if (!*member || !**member)
        message_set_text(member, mem_string(value));
}

#define ENSURE(out, Type, type)                                                                    \
    do {                                                                                           \
        if (!(out)) {                                                                              \
            (out) = mem_new(Codedeploy__##Type);                                                   \
            codedeploy__##type##__init(out);                                                       \
        }                                                                                          \
    } while (0)

static void set_blue_green_defaults(Codedeploy__BlueGreenDeploymentConfiguration *configuration)
{
    Codedeploy__BlueInstanceTerminationOption *termination;
    Codedeploy__DeploymentReadyOption *ready;

    ENSURE(configuration->terminate_blue_instances_on_deployment_success,
           BlueInstanceTerminationOption, blue_instance_termination_option);
    ENSURE(configuration->deployment_ready_option, DeploymentReadyOption, deployment_ready_option);
    termination = configuration->terminate_blue_instances_on_deployment_success;
    ready = configuration->deployment_ready_option;
    set_default(&termination->action, "TERMINATE");
    SET(termination, termination_wait_time_in_minutes,
        termination->termination_wait_time_in_minutes);
    set_default(&ready->action_on_timeout, "CONTINUE_DEPLOYMENT");
    SET(ready, wait_time_in_minutes, ready->wait_time_in_minutes);
}

void deployment_group_set_defaults(Codedeploy__CreateDeploymentGroupRequest *spec)
{
    set_default(&spec->deployment_config_name, CODE_CONFIGURATION_DEFAULT);
    set_default(&spec->outdated_instances_strategy, "UPDATE");
    ENSURE(spec->deployment_style, DeploymentStyle, deployment_style);
    set_default(&spec->deployment_style->deployment_type, "BLUE_GREEN");
    set_default(&spec->deployment_style->deployment_option, "WITH_TRAFFIC_CONTROL");
    ENSURE(spec->blue_green_deployment_configuration, BlueGreenDeploymentConfiguration,
           blue_green_deployment_configuration);
    set_blue_green_defaults(spec->blue_green_deployment_configuration);
}

/* ---- accessors */

const Codedeploy__TargetGroupPairInfo *
deployment_group_pair(const Codedeploy__CreateDeploymentGroupRequest *spec)
{
    return spec->load_balancer_info->target_group_pair_info_list[0];
}

const char *traffic_route_listener(const Codedeploy__TrafficRoute *route)
{
    return route && route->n_listener_arns > 0 ? route->listener_arns[0] : NULL;
}

bool rollback_is_wanted(const Codedeploy__AutoRollbackConfiguration *configuration,
                        const char *event)
{
    for (size_t i = 0; configuration && configuration->enabled && i < configuration->n_events; i++)
        if (strcmp(configuration->events[i], event) == 0)
            return true;
    return false;
}

/* ---- conversion to an ECS strategy */

static void set_steps(Ecs__DeploymentConfiguration *out, const struct code_configuration *steps)
{
    switch (steps->routing) {
    case CODE_CANARY:
        SET(out, strategy, ECS__DEPLOYMENT_STRATEGY__VALUE__CANARY);
        out->canary_configuration = mem_new(Ecs__CanaryConfiguration);
        ecs__canary_configuration__init(out->canary_configuration);
        SET(out->canary_configuration, canary_percent, steps->percent);
        SET(out->canary_configuration, canary_bake_time_in_minutes, steps->minutes);
        break;
    case CODE_LINEAR:
        SET(out, strategy, ECS__DEPLOYMENT_STRATEGY__VALUE__LINEAR);
        out->linear_configuration = mem_new(Ecs__LinearConfiguration);
        ecs__linear_configuration__init(out->linear_configuration);
        SET(out->linear_configuration, step_percent, steps->percent);
        SET(out->linear_configuration, step_bake_time_in_minutes, steps->minutes);
        break;
    default:
        SET(out, strategy, ECS__DEPLOYMENT_STRATEGY__VALUE__BLUE_GREEN);
    }
}

/* Create the hook that holds production traffic until ContinueDeployment. */
static Ecs__DeploymentLifecycleHook *pause_new(int32_t minutes)
{
    Ecs__DeploymentLifecycleHook *hook = mem_new(Ecs__DeploymentLifecycleHook);

    ecs__deployment_lifecycle_hook__init(hook);
    SET(hook, target_type, ECS__DEPLOYMENT_LIFECYCLE_HOOK_TARGET_TYPE__VALUE__PAUSE);
    ADD(hook, lifecycle_stages,
        ECS__DEPLOYMENT_LIFECYCLE_HOOK_STAGE__VALUE__POST_TEST_TRAFFIC_SHIFT);
    hook->timeout_configuration = mem_new(Ecs__DeploymentLifecycleHookTimeoutConfiguration);
    ecs__deployment_lifecycle_hook_timeout_configuration__init(hook->timeout_configuration);
    SET(hook->timeout_configuration, timeout_in_minutes, minutes);
    SET(hook->timeout_configuration, action,
        ECS__DEPLOYMENT_LIFECYCLE_HOOK_ACTION__VALUE__ROLLBACK);
    return hook;
}

Ecs__DeploymentConfiguration *
deployment_group_strategy(const Codedeploy__CreateDeploymentGroupRequest *spec)
{
    const Codedeploy__BlueGreenDeploymentConfiguration *configuration =
        spec->blue_green_deployment_configuration;
    const Codedeploy__DeploymentReadyOption *ready = configuration->deployment_ready_option;
    const struct code_configuration *steps = code_configuration(spec->deployment_config_name);
    Ecs__DeploymentConfiguration *out = mem_new(Ecs__DeploymentConfiguration);

    ecs__deployment_configuration__init(out);
    set_steps(out, steps ? steps : code_configuration_at(0));
    SET(out, bake_time_in_minutes,
        configuration->terminate_blue_instances_on_deployment_success
            ->termination_wait_time_in_minutes);
    if (text_equals(ready->action_on_timeout, "STOP_DEPLOYMENT"))
        ADD(out, lifecycle_hooks, pause_new(ready->wait_time_in_minutes));
    out->deployment_circuit_breaker = mem_new(Ecs__DeploymentCircuitBreaker);
    ecs__deployment_circuit_breaker__init(out->deployment_circuit_breaker);
    SET(out->deployment_circuit_breaker, enable, true);
    SET(out->deployment_circuit_breaker, rollback, true);
    return out;
}
