#include "proto/codec/message.h"
#include "proto/limits/ecs.h"
#include "proto/task/service_tags.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/checks.h"
#include "server/api/ecs/deployment/alarms.h"
#include "server/api/ecs/service/ebs.h"
#include "server/api/ecs/service/service.h"
#include "server/api/ecs/service/zone_balance.h"

enum { MAXIMUM_PERCENT = 200, MINIMUM_HEALTHY_PERCENT = 100 }; /* ECS's defaults. */
enum { ALARMS_MAX = 100, ALARM_NAME_CHARS = 255 };

static void check_breaker(struct check *check, const Ecs__DeploymentCircuitBreaker *config)
{
    const Ecs__ThresholdConfiguration *threshold = config ? config->threshold_configuration : NULL;

    if (threshold)
        check_range(check, "thresholdConfiguration.value", threshold->has_value, threshold->value,
                    1, INT32_MAX);
}

static void check_alarms(struct check *check, const Ecs__DeploymentAlarms *config)
{
    static const char member[] = "deploymentConfiguration.alarms.alarmNames";

    if (!config)
        return;
    if (config->n_alarm_names == 0)
        check_parameter(check, "%s cannot be empty if alarms are enabled.", member);
    check_count(check, member, config->n_alarm_names, ALARMS_MAX);
    for (size_t i = 0; i < config->n_alarm_names; i++) {
        if (!*config->alarm_names[i])
            check_parameter(check, "%s cannot have an empty name.", member);
        check_length(check, member, config->alarm_names[i], ALARM_NAME_CHARS);
    }
}

/* Members that an update omits are checked with ECS's defaults here; apply checks them against the
 * service's actual values. */
static void check_deployment(struct check *check, const Ecs__DeploymentConfiguration *config,
                             int32_t default_maximum, int32_t default_minimum)
{
    int32_t maximum, minimum;

    if (!config)
        return;
    maximum = config->has_maximum_percent ? config->maximum_percent : default_maximum;
    minimum =
        config->has_minimum_healthy_percent ? config->minimum_healthy_percent : default_minimum;
    check_range(check, "maximumPercent", true, maximum, 100, LIMIT_MAXIMUM_PERCENT);
    check_range(check, "minimumHealthyPercent", true, minimum, 0, 100);
    if (maximum == 100 && minimum == 100)
        check_parameter(check, "Both maximumPercent and minimumHealthyPercent cannot be 100 as "
                               "this will block deployments.");
    check_breaker(check, config->deployment_circuit_breaker);
    check_alarms(check, deployment_alarms_of(config));
    check_unsupported(check,
                      config->early_success_criteria && config->early_success_criteria->enable,
                      "deploymentConfiguration.earlySuccessCriteria");
}

static void check_desired_count(struct check *check, bool has, int32_t count)
{
    check_range(check, "desiredCount", has, count, 0, LIMIT_DESIRED_COUNT);
}

/* Rebalancing is on by default where it is possible, so only an explicit ENABLED can be refused. */
static void check_rebalancing(struct check *check, const Ecs__CreateServiceRequest *request)
{
    const char *reason = balance_unsupported_reason(request);

    if (reason && request->has_availability_zone_rebalancing &&
        request->availability_zone_rebalancing ==
            ECS__AVAILABILITY_ZONE_REBALANCING__VALUE__ENABLED)
        check_parameter(check, "Availability Zone rebalancing does not support %s", reason);
}

/* Check only the update's own members; apply checks them together with the service's. */
static void check_updated_rebalancing(struct check *check, const Ecs__UpdateServiceRequest *request)
{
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

/* `with_balancers` means that the service has load balancers, or may have them. */
static void check_grace_period(struct check *check, bool has, int32_t seconds, bool with_balancers)
{
    check_range(check, "healthCheckGracePeriodSeconds", has, seconds, 0, INT32_MAX);
    if (has && !with_balancers)
        check_parameter(check, "Health check grace period is only valid for services configured "
                               "to use load balancers");
}

/* Check the scheduling strategy, deployment controller, capacity and placement. */
static void check_scheduling(struct check *check, const Ecs__CreateServiceRequest *request)
{
    const Ecs__DeploymentController *controller = request->deployment_controller;

    if (daemon_requested(request) && controller && controller->has_type &&
        controller->type != ECS__DEPLOYMENT_CONTROLLER_TYPE__VALUE__ECS)
        check_parameter(check, "The daemon scheduling strategy is supported with the deployment "
                               "controller ECS only.");
    if (daemon_requested(request) && request->has_launch_type &&
        request->launch_type == ECS__LAUNCH_TYPE__VALUE__FARGATE)
        check_parameter(check, "The daemon scheduling strategy is not supported with the launch "
                               "type FARGATE.");
    check_capacity_choice(check, request->n_capacity_provider_strategy,
                          request->capacity_provider_strategy, request->has_launch_type);
    check_rebalancing(check, request);
    check_constraints(check, request->n_placement_constraints, request->placement_constraints);
    check_strategies(check, request->n_placement_strategy, request->placement_strategy);
}

/* Refuse members that belong to the task sets of an EXTERNAL service. */
static void check_external(struct check *check, const Ecs__CreateServiceRequest *request)
{
    static const struct {
        const char *member;
        size_t offset;
    } task_set_members[] = {
        {"taskDefinition", offsetof(Ecs__CreateServiceRequest, task_definition)},
        {"networkConfiguration", offsetof(Ecs__CreateServiceRequest, network_configuration)},
        {"platformVersion", offsetof(Ecs__CreateServiceRequest, platform_version)},
    };

    check_unsupported(
        check, request->has_launch_type && request->launch_type != ECS__LAUNCH_TYPE__VALUE__EC2,
        "launchType of an EXTERNAL service other than EC2");
    check_unsupported(check, request->n_capacity_provider_strategy > 0,
                      "capacityProviderStrategy for an EXTERNAL service");
    if (request->n_load_balancers > 0)
        check_parameter(check, "loadBalancers can not be specified for services with an EXTERNAL "
                               "deployment controller.");
    for (size_t i = 0; i < sizeof task_set_members / sizeof task_set_members[0]; i++)
        if (message_const_member(request, void *, task_set_members[i].offset))
            check_parameter(check,
                            "%s can not be specified for services with an EXTERNAL "
                            "deployment controller.",
                            task_set_members[i].member);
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

static void check_workload(struct check *check, const Ecs__CreateServiceRequest *request,
                           bool daemon)
{
    check_task_definition(check, request->task_definition);
    if (!request->has_desired_count && !daemon)
        check_parameter(check, "Desired count can not be null for the REPLICA scheduling "
                               "strategy.");
}

static void check_service_tags(struct check *check, size_t count, Ecs__Tag *const *tags)
{
    struct service_tags ignored;
    const char *problem = service_tags_read(count, tags, &ignored);

    check_tags(check, count, tags);
    if (problem)
        check_parameter(check, "%s", problem);
}

void validate_create_service(struct check *check, const void *message)
{
    static const char *const unsupported[] = {"vpc_lattice_configurations"};
    const Ecs__CreateServiceRequest *request = message;
    bool daemon = daemon_requested(request);

    check_cluster(check, request->cluster);
    if (!request->service_name)
        check_parameter(check, "Service name can not be blank.");
    check_name(check, "Service name", request->service_name);
    check_scheduling(check, request);
    check_unsupported_fields(check, &request->base, "", unsupported,
                             sizeof unsupported / sizeof unsupported[0]);
    check_service_connect(check, request->service_connect_configuration);
    check_volume_configurations(check, request->n_volume_configurations,
                                request->volume_configurations);
    check_registries(check, request->n_service_registries, request->service_registries);
    check_load_balancers(check, request->n_load_balancers, request->load_balancers);
    if (service_is_external(request))
        check_external(check, request);
    else
        check_workload(check, request, daemon);
    if (service_is_code_deploy(request))
        check_code_deploy(check, request);
    if (deployment_alarms_of(request->deployment_configuration) &&
        (service_is_external(request) || service_is_code_deploy(request)))
        check_parameter(check, DEPLOYMENT_ALARMS_NEED_ECS);
    check_desired_count(check, request->has_desired_count, request->desired_count);
    check_deployment(check, request->deployment_configuration, daemon ? 100 : MAXIMUM_PERCENT,
                     daemon ? 0 : MINIMUM_HEALTHY_PERCENT);
    check_shift(check, request->deployment_configuration, true);
    check_client_token(check, request->client_token, LIMIT_SERVICE_TOKEN_CHARS);
    check_platform_version(
        check, request->platform_version,
        request->n_capacity_provider_strategy > 0 ||
            (request->has_launch_type && request->launch_type == ECS__LAUNCH_TYPE__VALUE__FARGATE));
    check_network(check, request->network_configuration,
                  !request->has_launch_type ||
                      request->launch_type == ECS__LAUNCH_TYPE__VALUE__FARGATE);
    check_grace_period(check, request->has_health_check_grace_period_seconds,
                       request->health_check_grace_period_seconds,
                       request->n_load_balancers > 0 || service_is_external(request));
    check_service_tags(check, request->n_tags, request->tags);
}

void validate_update_service(struct check *check, const void *message)
{
    static const char *const unsupported[] = {"vpc_lattice_configurations"};
    const Ecs__UpdateServiceRequest *request = message;

    check_cluster(check, request->cluster);
    check_service(check, request->service);
    check_unsupported_fields(check, &request->base, "", unsupported,
                             sizeof unsupported / sizeof unsupported[0]);
    check_service_connect(check, request->service_connect_configuration);
    check_volume_configurations(check, request->n_volume_configurations,
                                request->volume_configurations);
    check_registries(check, request->n_service_registries, request->service_registries);
    check_load_balancers(check, request->n_load_balancers, request->load_balancers);
    check_updated_rebalancing(check, request);
    check_constraints(check, request->n_placement_constraints, request->placement_constraints);
    check_strategies(check, request->n_placement_strategy, request->placement_strategy);
    check_provider_strategy(check, request->n_capacity_provider_strategy,
                            request->capacity_provider_strategy);
    if (request->task_definition)
        check_task_definition(check, request->task_definition);
    check_desired_count(check, request->has_desired_count, request->desired_count);
    check_deployment(check, request->deployment_configuration, MAXIMUM_PERCENT, 0);
    check_shift(check, request->deployment_configuration, false);
    check_platform_version(check, request->platform_version, true);
    check_network(check, request->network_configuration, true);
    check_grace_period(check, request->has_health_check_grace_period_seconds,
                       request->health_check_grace_period_seconds, true);
}

void validate_describe_services(struct check *check, const void *message)
{
    const Ecs__DescribeServicesRequest *request = message;

    check_cluster(check, request->cluster);
    if (request->n_services == 0)
        check_parameter(check, "Services cannot be empty.");
    check_count(check, "services", request->n_services, LIMIT_DESCRIBE_SERVICES);
    for (size_t i = 0; i < request->n_services && !check->problem; i++)
        check_service(check, request->services[i]);
}

void validate_list_services(struct check *check, const void *message)
{
    const Ecs__ListServicesRequest *request = message;

    check_cluster(check, request->cluster);
    check_page(check, request->has_max_results, request->max_results);
}

void validate_list_services_by_namespace(struct check *check, const void *message)
{
    const Ecs__ListServicesByNamespaceRequest *request = message;

    if (!request->namespace_ || !*request->namespace_)
        check_parameter(check, "Namespace cannot be empty.");
    check_page(check, request->has_max_results, request->max_results);
}

void validate_delete_service(struct check *check, const void *message)
{
    const Ecs__DeleteServiceRequest *request = message;

    check_cluster(check, request->cluster);
    check_service(check, request->service);
}
