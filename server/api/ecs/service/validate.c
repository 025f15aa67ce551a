#include "proto/limits/api.h"
#include "proto/limits/ecs.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/checks.h"
#include "server/api/ecs/deployment/alarms.h"
#include "server/api/ecs/service/service.h"
#include "server/api/ecs/service/zone_balance.h"
#include "server/model/task/service_tags.h"

enum { MAXIMUM_PERCENT = 200, MINIMUM_HEALTHY_PERCENT = 100 }; /* ECS's defaults. */
enum { ALARMS_MAX = 100, ALARM_NAME_CHARS = 255 };

#define ALARM_NAMES "deploymentConfiguration.alarms.alarmNames"

/* ---- deploymentConfiguration */

static const struct field_rule breaker_rules[] = {
    {"threshold_configuration",
     .rules = RULES({"value", .name = "thresholdConfiguration.value", .min = 1, .max = INT32_MAX})},
    {0},
};

static void check_alarm_name(struct check *check, const char *name)
{
    if (!*name)
        check_parameter(check, ALARM_NAMES " cannot have an empty name.");
    check_length(check, ALARM_NAMES, name, ALARM_NAME_CHARS);
}

static bool has_alarms(const void *config)
{
    return deployment_alarms_of(config) != NULL;
}

static const struct field_rule alarm_rules[] = {
    {"alarm_names", .missing = ALARM_NAMES " cannot be empty if alarms are enabled.",
     .name = ALARM_NAMES, .max = ALARMS_MAX, .text = check_alarm_name},
    {0},
};

/* Members that an update omits are assumed to leave space for a deployment; apply checks them
 * against the service's actual values. */
static void check_can_deploy(struct check *check, const void *message)
{
    const Ecs__DeploymentConfiguration *config = message;
    const ProtobufCMessage *request = check->request;
    bool is_new = request->descriptor == &ecs__create_service_request__descriptor;
    bool daemon = is_new && daemon_requested(check->request);
    int32_t maximum = daemon ? 100 : MAXIMUM_PERCENT;
    int32_t minimum = is_new && !daemon ? MINIMUM_HEALTHY_PERCENT : 0;

    if ((config->has_maximum_percent ? config->maximum_percent : maximum) == 100 &&
        (config->has_minimum_healthy_percent ? config->minimum_healthy_percent : minimum) == 100)
        check_parameter(check, "Both maximumPercent and minimumHealthyPercent cannot be 100 as "
                               "this will block deployments.");
}

static const struct field_rule deployment_rules[] = {
    {"maximum_percent", .min = 100, .max = LIMIT_MAXIMUM_PERCENT},
    {"minimum_healthy_percent", .max = 100},
    {.check = check_can_deploy},
    {"deployment_circuit_breaker", .rules = breaker_rules},
    {"alarms", .when = has_alarms, .rules = alarm_rules},
    {"early_success_criteria",
     .rules = RULES(
         {"enable", .unsupported = true, .name = "deploymentConfiguration.earlySuccessCriteria"})},
    {.rules = ecs_shift_rules},
    {0},
};

/* ---- the service */

/* Rebalancing is on by default where it is possible, so only an explicit ENABLED can be refused. */
static void check_rebalancing(struct check *check, const void *message)
{
    const Ecs__CreateServiceRequest *request = message;
    const char *reason = balance_unsupported_reason(request);

    if (reason && request->has_availability_zone_rebalancing &&
        request->availability_zone_rebalancing ==
            ECS__AVAILABILITY_ZONE_REBALANCING__VALUE__ENABLED)
        check_parameter(check, "Availability Zone rebalancing does not support %s", reason);
}

/* Check only the update's own members; apply checks them together with the service's. */
static void check_updated_rebalancing(struct check *check, const void *message)
{
    const Ecs__UpdateServiceRequest *request = message;
    Ecs__CreateServiceRequest spec = ECS__CREATE_SERVICE_REQUEST__INIT;

    spec.has_availability_zone_rebalancing = request->has_availability_zone_rebalancing;
    spec.availability_zone_rebalancing = request->availability_zone_rebalancing;
    spec.deployment_configuration = request->deployment_configuration;
    spec.placement_strategy = request->placement_strategy;
    spec.n_placement_strategy = request->n_placement_strategy;
    spec.placement_constraints = request->placement_constraints;
    spec.n_placement_constraints = request->n_placement_constraints;
    check_rebalancing(check, &spec);
}

static void check_grace_period(struct check *check, const void *message)
{
    const Ecs__CreateServiceRequest *request = message;

    if (request->has_health_check_grace_period_seconds && request->n_load_balancers == 0 &&
        !service_is_external(request))
        check_parameter(check, "Health check grace period is only valid for services configured "
                               "to use load balancers");
}

static void check_daemon(struct check *check, const void *message)
{
    const Ecs__CreateServiceRequest *request = message;
    const Ecs__DeploymentController *controller = request->deployment_controller;

    if (daemon_requested(request) && controller && controller->has_type &&
        controller->type != ECS__DEPLOYMENT_CONTROLLER_TYPE__VALUE__ECS)
        check_parameter(check, "The daemon scheduling strategy is supported with the deployment "
                               "controller ECS only.");
    if (daemon_requested(request) && request->has_launch_type &&
        request->launch_type == ECS__LAUNCH_TYPE__VALUE__FARGATE)
        check_parameter(check, "The daemon scheduling strategy is not supported with the launch "
                               "type FARGATE.");
}

/* Refuse members that belong to the task sets of an EXTERNAL service. */
static void check_external(struct check *check, const Ecs__CreateServiceRequest *request)
{
    const char *member = request->n_load_balancers > 0    ? "loadBalancers"
                         : request->task_definition       ? "taskDefinition"
                         : request->network_configuration ? "networkConfiguration"
                         : request->platform_version      ? "platformVersion"
                                                          : NULL;

    check_unsupported(
        check, request->has_launch_type && request->launch_type != ECS__LAUNCH_TYPE__VALUE__EC2,
        "launchType of an EXTERNAL service other than EC2");
    check_unsupported(check, request->n_capacity_provider_strategy > 0,
                      "capacityProviderStrategy for an EXTERNAL service");
    if (member)
        check_parameter(
            check, "%s can not be specified for services with an EXTERNAL deployment controller.",
            member);
}

/* CodeDeploy supplies the strategy and the second target group. */
static void check_code_deploy(struct check *check, const Ecs__CreateServiceRequest *request)
{
    const Ecs__DeploymentConfiguration *configuration = request->deployment_configuration;

    if (request->n_load_balancers != 1)
        check_parameter(check, "A service with a CODE_DEPLOY deployment controller needs one load "
                               "balancer.");
    else if (request->load_balancers[0]->advanced_configuration)
        check_parameter(check, "advancedConfiguration can not be specified for services with a "
                               "CODE_DEPLOY deployment controller.");
    if (configuration && configuration->has_strategy &&
        configuration->strategy != ECS__DEPLOYMENT_STRATEGY__VALUE__ROLLING)
        check_parameter(check, "A deployment strategy can not be specified for services with a "
                               "CODE_DEPLOY deployment controller.");
    if (configuration && configuration->deployment_circuit_breaker &&
        configuration->deployment_circuit_breaker->enable)
        check_parameter(check, "The deployment circuit breaker can only be used for services with "
                               "an ECS deployment controller.");
}

static void check_workload(struct check *check, const Ecs__CreateServiceRequest *request)
{
    check_task_definition(check, request->task_definition);
    if (!request->has_desired_count && !daemon_requested(request))
        check_parameter(check, "Desired count can not be null for the REPLICA scheduling "
                               "strategy.");
}

/* Check what depends on the deployment controller. */
static void check_controller(struct check *check, const void *message)
{
    const Ecs__CreateServiceRequest *request = message;

    if (service_is_external(request))
        check_external(check, request);
    else
        check_workload(check, request);
    if (service_is_code_deploy(request))
        check_code_deploy(check, request);
    if (has_alarms(request->deployment_configuration) &&
        (service_is_external(request) || service_is_code_deploy(request)))
        check_parameter(check, DEPLOYMENT_ALARMS_NEED_ECS);
}

static void check_service_tags(struct check *check, size_t count, const void *tags)
{
    struct service_tags ignored;
    const char *problem = service_tags_read(count, tags, &ignored);

    if (problem)
        check_parameter(check, "%s", problem);
}

static const struct field_rule attachment_rules[] = {
    {"vpc_lattice_configurations", .unsupported = true},
    {"service_connect_configuration", .rules = ecs_connect_rules},
    {"volume_configurations", .max = 1, .rules = ecs_volume_configuration_rules},
    {"service_registries", .max = 1, .error = "serviceRegistries must have at most one entry.",
     .rules = ecs_registry_rules},
    {.rules = ecs_load_balancer_rules},
    {0},
};

const struct field_rule ecs_create_service_rules[] = {
    {"cluster", .text = check_cluster},
    {"service_name", .name = "Service name", .required = true, .is_name = true},
    {.check = check_daemon},
    {.rules = ecs_capacity_rules},
    {.check = check_rebalancing},
    {.rules = ecs_placement_rules},
    {.rules = attachment_rules},
    {.check = check_controller},
    {"desired_count", .max = LIMIT_DESIRED_COUNT},
    {"deployment_configuration", .rules = deployment_rules},
    {"client_token", .max = LIMIT_SERVICE_TOKEN_CHARS, .text = check_token_characters},
    {.rules = ecs_launch_rules},
    {"health_check_grace_period_seconds", .max = INT32_MAX},
    {.check = check_grace_period},
    {"tags", .tags = true, .list = check_service_tags},
    {0},
};

const struct field_rule ecs_update_service_rules[] = {
    {"cluster", .text = check_cluster},
    {"service", .text = check_service},
    {.rules = attachment_rules},
    {.check = check_updated_rebalancing},
    {.rules = ecs_placement_rules},
    {.rules = ecs_capacity_rules},
    {"task_definition", .optional = true, .text = check_task_definition},
    {"desired_count", .max = LIMIT_DESIRED_COUNT},
    {"deployment_configuration", .rules = deployment_rules},
    {.rules = ecs_launch_rules},
    {"health_check_grace_period_seconds", .max = INT32_MAX},
    {0},
};

const struct field_rule ecs_service_rules[] = {
    {"cluster", .text = check_cluster},
    {"service", .text = check_service},
    {"services", .missing = "Services cannot be empty.", .max = LIMIT_DESCRIBE_SERVICES,
     .text = check_service},
    {"namespace", .missing = "Namespace cannot be empty."},
    {"max_results", .min = 1, .max = LIMIT_PAGE},
    {0},
};
