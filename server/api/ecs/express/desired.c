#include "server/api/ecs/express/desired.h"

#include <string.h>

#include "proto/codec/message.h"
#include "proto/limits/scaling.h"
#include "server/api/application_autoscaling/names.h"
#include "server/api/state/zones.h"
#include "server/base/text.h"
#include "server/model/arn/arn.h"
#include "server/model/task/empty_lists.h"
#include "server/model/task/task_definition.h"
#include "server/model/task/task_network.h"

/* ECS's defaults for an Express service. */
#define DEFAULT_CPU         "256"
#define DEFAULT_MEMORY      "512"
#define DEFAULT_HEALTH_PATH "/ping"
enum {
    DEFAULT_CONTAINER_PORT = 80,
    DEFAULT_MIN_TASKS = 1,
    DEFAULT_MAX_TASKS = 20,
    DEFAULT_TARGET_VALUE = 60
};

Ecs__UpdateExpressGatewayServiceRequest
express_settings(const Ecs__CreateExpressGatewayServiceRequest *params)
{
    Ecs__UpdateExpressGatewayServiceRequest out = ECS__UPDATE_EXPRESS_GATEWAY_SERVICE_REQUEST__INIT;

    out.execution_role_arn = params->execution_role_arn;
    out.task_role_arn = params->task_role_arn;
    out.health_check_path = params->health_check_path;
    out.primary_container = params->primary_container;
    out.network_configuration = params->network_configuration;
    out.cpu = params->cpu;
    out.memory = params->memory;
    out.has_cpu_architecture = params->has_cpu_architecture;
    out.cpu_architecture = params->cpu_architecture;
    out.scaling_target = params->scaling_target;
    out.task_definition_arn = params->task_definition_arn;
    return out;
}

void express_desired_fini(struct desired *desired)
{
    vpc_choice_fini(&desired->vpc);
    task_definition_record_free(desired->chosen);
    if (desired->definition)
        message_free(&desired->definition->base);
    if (desired->network)
        message_free(&desired->network->base);
    *desired = (struct desired){.chosen = NULL};
}

const char *express_desired_path(const struct desired *desired)
{
    return desired->health_check_path ? desired->health_check_path : DEFAULT_HEALTH_PATH;
}

#define METRIC(name) ECS__EXPRESS_GATEWAY_SERVICE_SCALING_METRIC__VALUE__##name

static const char *const metrics[] = {
    [METRIC(AVERAGE_CPU)] = SCALING_CPU,
    [METRIC(AVERAGE_MEMORY)] = SCALING_MEMORY,
    [METRIC(REQUEST_COUNT_PER_TARGET)] = SCALING_REQUESTS,
};

const char *metric_type(Ecs__ExpressGatewayServiceScalingMetric__Value metric)
{
    return metrics[metric];
}

Ecs__ExpressGatewayServiceScalingMetric__Value
express_metric(const Scaling__TargetTrackingScalingPolicyConfiguration *policy)
{
    const char *type = policy->predefined_metric_specification->predefined_metric_type;
    unsigned metric = METRIC(REQUEST_COUNT_PER_TARGET);

    while (metric != METRIC(AVERAGE_CPU) && strcmp(metrics[metric], type) != 0)
        metric--;
    return (Ecs__ExpressGatewayServiceScalingMetric__Value)metric;
}

/* ---- the container */

static void add_option(Ecs__LogConfiguration *logs, const char *key, const char *value)
{
    Ecs__MapEntry *entry = mem_new(Ecs__MapEntry);

    ecs__map_entry__init(entry);
    entry->key = mem_string(key);
    entry->value = mem_string(value);
    ADD(logs, options, entry);
}

static Ecs__LogConfiguration *logs_of(const State__Settings *settings,
                                      const Ecs__ExpressGatewayServiceAwsLogsConfiguration *params)
{
    Ecs__LogConfiguration *logs = mem_new(Ecs__LogConfiguration);

    ecs__log_configuration__init(logs);
    SET(logs, log_driver, ECS__LOG_DRIVER__VALUE__awslogs);
    add_option(logs, "awslogs-group", params->log_group);
    add_option(logs, "awslogs-region", settings->region);
    add_option(logs, "awslogs-stream-prefix", params->log_stream_prefix);
    return logs;
}

static Ecs__PortMapping *port_new(int32_t port)
{
    Ecs__PortMapping *mapping = mem_new(Ecs__PortMapping);

    ecs__port_mapping__init(mapping);
    SET(mapping, container_port, port);
    return mapping;
}

static Ecs__ContainerDefinition *container_of(const State__Settings *settings,
                                              const Ecs__ExpressGatewayContainer *params)
{
    Ecs__ExpressGatewayContainer *copy =
        (Ecs__ExpressGatewayContainer *)message_copy(&params->base);
    Ecs__ContainerDefinition *container = mem_new(Ecs__ContainerDefinition);

    ecs__container_definition__init(container);
    container->name = mem_string(EXPRESS_CONTAINER);
    container->image = steal(copy->image);
    container->repository_credentials = steal(copy->repository_credentials);
    MOVE_LIST(container, command, copy, command);
    MOVE_LIST(container, environment, copy, environment);
    MOVE_LIST(container, secrets, copy, secrets);
    ADD(container, port_mappings,
        port_new(params->has_container_port ? params->container_port : DEFAULT_CONTAINER_PORT));
    if (params->aws_logs_configuration)
        container->log_configuration = logs_of(settings, params->aws_logs_configuration);
    message_free(&copy->base);
    return container;
}

/* ---- the task definition */

static void put_container(Ecs__RegisterTaskDefinitionRequest *spec,
                          Ecs__ContainerDefinition *container)
{
    for (size_t i = 0; i < spec->n_container_definitions; i++) {
        if (strcmp(spec->container_definitions[i]->name, EXPRESS_CONTAINER) != 0)
            continue;
        message_free(&spec->container_definitions[i]->base);
        spec->container_definitions[i] = container;
        return;
    }
    ADD(spec, container_definitions, container);
}

static Ecs__RegisterTaskDefinitionRequest *definition_new(bool has_address)
{
    Ecs__RegisterTaskDefinitionRequest *spec = mem_new(Ecs__RegisterTaskDefinitionRequest);

    ecs__register_task_definition_request__init(spec);
    spec->cpu = mem_string(DEFAULT_CPU);
    spec->memory = mem_string(DEFAULT_MEMORY);
    if (has_address)
        SET(spec, network_mode, ECS__NETWORK_MODE__VALUE__awsvpc);
    return spec;
}

static void put_text(char **member, const char *text)
{
    if (text)
        message_set_text(member, mem_string(text));
}

static void put_architecture(Ecs__RegisterTaskDefinitionRequest *spec,
                             Ecs__CPUArchitecture__Value architecture)
{
    if (!spec->runtime_platform) {
        spec->runtime_platform = mem_new(Ecs__RuntimePlatform);
        ecs__runtime_platform__init(spec->runtime_platform);
    }
    SET(spec->runtime_platform, cpu_architecture, architecture);
}

/* Responses have `command: []` if none was given, and programs may rely on that. Terraform rejects
 * it as an inconsistent result, so its own containers are described as it has written them. */
static void mark_omitted_command(const struct render *render,
                                 const Ecs__ExpressGatewayContainer *container,
                                 Ecs__RegisterTaskDefinitionRequest *spec)
{
    if (spec->n_empty_lists > 0 &&
        text_equals(spec->empty_lists[spec->n_empty_lists - 1], EMPTY_LISTS_NO_COMMAND))
        free(spec->empty_lists[--spec->n_empty_lists]);
    if (!container->command && render->user_agent &&
        strstr(render->user_agent, "terraform-provider-aws/"))
        ADD(spec, empty_lists, mem_string(EMPTY_LISTS_NO_COMMAND));
}

static void build_definition(const struct render *render, const struct express *current,
                             bool is_new, const Ecs__UpdateExpressGatewayServiceRequest *params,
                             struct desired *out)
{
    Ecs__RegisterTaskDefinitionRequest *spec =
        is_new
            ? definition_new(params->network_configuration != NULL)
            : (Ecs__RegisterTaskDefinitionRequest *)message_copy(&current->definition->spec->base);

    put_text(&spec->family, current->name);
    put_text(&spec->execution_role_arn, params->execution_role_arn);
    put_text(&spec->task_role_arn, params->task_role_arn);
    put_text(&spec->cpu, params->cpu);
    put_text(&spec->memory, params->memory);
    if (params->has_cpu_architecture)
        put_architecture(spec, params->cpu_architecture);
    if (params->primary_container) {
        put_container(spec, container_of(render->settings, params->primary_container));
        mark_omitted_command(render, params->primary_container, spec);
    }
    task_definition_defaults(spec);
    out->definition = spec;
}

/* Load the user's own task definition, which must have a container and port to route to. */
static int choose_definition(struct render *render, const char *identifier, struct desired *out)
{
    scope(text_free) char *family = NULL;
    uint32_t revision = 0;
    int r = arn_parse_task_definition(identifier, &family, &revision);

    if (r == 0)
        r = revision ? table_task_definition(render->txn, family, revision, &out->chosen)
                     : table_task_definition_newest(render->txn, family, &out->chosen);
    if (r < 0)
        return err_up(r);
    if (r > 0 || !out->chosen->active)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_CLIENT,
                             "Unable to describe task definition.");
    if (express_port(out->chosen->spec) == 0)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "The task definition needs a container named " EXPRESS_CONTAINER
                             " with a port.");
    return 0;
}

static int read_definition(struct render *render, const struct express *current, bool is_new,
                           const Ecs__UpdateExpressGatewayServiceRequest *params,
                           struct desired *out)
{
    int r = 0;

    if (params->task_definition_arn)
        r = choose_definition(render, params->task_definition_arn, out);
    else
        build_definition(render, current, is_new, params, out);
    if (r == 0)
        out->port = express_port(out->chosen ? out->chosen->spec : out->definition);
    return render_up(r);
}

/* ---- the network */

/* Tasks with their own addresses run in all zones, unless the request names subnets. */
static int add_subnets(struct txn *txn, Ecs__AwsVpcConfiguration *vpc)
{
    scope(zones_fini) struct zones zones = {0};
    int r = zones_read(txn, &zones, NULL);

    for (size_t i = 0; i < zones.count && r == 0; i++)
        ADD(vpc, subnets, subnet_of_zone(zones.names[i]));
    return err_up(r);
}

static int build_network(struct txn *txn,
                         const Ecs__ExpressGatewayServiceNetworkConfiguration *params,
                         struct desired *out)
{
    Ecs__AwsVpcConfiguration *vpc = mem_new(Ecs__AwsVpcConfiguration);

    ecs__aws_vpc_configuration__init(vpc);
    out->network = mem_new(Ecs__NetworkConfiguration);
    ecs__network_configuration__init(out->network);
    out->network->awsvpc_configuration = vpc;
    for (size_t i = 0; params && i < params->n_subnets; i++)
        ADD(vpc, subnets, mem_string(params->subnets[i]));
    for (size_t i = 0; params && i < params->n_security_groups; i++)
        ADD(vpc, security_groups, mem_string(params->security_groups[i]));
    return vpc->n_subnets > 0 ? 0 : err_up(add_subnets(txn, vpc));
}

static int read_network(struct render *render, const struct express *current, bool is_new,
                        const Ecs__UpdateExpressGatewayServiceRequest *params, struct desired *out)
{
    const Ecs__ExpressGatewayServiceNetworkConfiguration *network = params->network_configuration;
    const Ecs__CreateServiceRequest *spec = is_new ? NULL : current->service->spec;
    bool has_address = task_has_address(out->chosen ? out->chosen->spec : out->definition);

    if (!is_new && has_address != (spec->network_configuration != NULL))
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_UNSUPPORTED_FEATURE,
                             "Changing an Express service between networkMode awsvpc and other "
                             "modes is not supported by Cais: create another service.");
    if (!has_address && network)
        return render_refuse(
            render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
            "networkConfiguration requires tasks with networkMode awsvpc: an Express service has "
            "that mode if it is created with a networkConfiguration.");
    if (!has_address)
        return 0;
    if (!network && spec) {
        out->network =
            (Ecs__NetworkConfiguration *)message_copy(&spec->network_configuration->base);
        return 0;
    }
    return err_up(build_network(render->txn, network, out));
}

/* The load balancer is created before the service, so an invalid network must be detected here. */
static int look_up_network(struct render *render, struct desired *out)
{
    int r = vpc_choice_read(render->txn, vpc_names_of(out->network), &out->vpc);
    scope(text_free) char *error = r == 0 ? vpc_choice_error_message(&out->vpc) : NULL;

    if (error)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "%s", error);
    return err_up(r);
}

/* ---- scaling */

static void keep_scaling(const State__Scaling *scaling, struct desired *out)
{
    const Scaling__TargetTrackingScalingPolicyConfiguration *policy = express_policy(scaling);

    out->min_tasks = as_count(scaling->min_capacity);
    out->max_tasks = as_count(scaling->max_capacity);
    if (!policy)
        return;
    out->target = (int32_t)policy->target_value;
    out->metric = express_metric(policy);
}

static int read_scaling(struct render *render, const State__Scaling *current,
                        const Ecs__ExpressGatewayScalingTarget *params, struct desired *out)
{
    out->min_tasks = DEFAULT_MIN_TASKS;
    out->max_tasks = DEFAULT_MAX_TASKS;
    out->target = DEFAULT_TARGET_VALUE;
    if (current)
        keep_scaling(current, out);
    if (!params)
        return 0;
    if (params->has_min_task_count)
        out->min_tasks = params->min_task_count;
    if (params->has_max_task_count)
        out->max_tasks = params->max_task_count;
    else if (!current && out->max_tasks < out->min_tasks)
        out->max_tasks = out->min_tasks;
    if (params->has_auto_scaling_metric)
        out->metric = params->auto_scaling_metric;
    if (params->has_auto_scaling_target_value)
        out->target = params->auto_scaling_target_value;
    if (out->metric != METRIC(REQUEST_COUNT_PER_TARGET) &&
        out->target > (int32_t)LIMIT_SCALING_PERCENT)
        return render_refuse(
            render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
            "scalingTarget.autoScalingTargetValue must be a percentage from 1 to %u.",
            LIMIT_SCALING_PERCENT);
    if (out->min_tasks > out->max_tasks)
        return render_refuse(
            render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
            "scalingTarget.minTaskCount %d must not be greater than maxTaskCount %d.",
            out->min_tasks, out->max_tasks);
    return 0;
}

int express_desired_read(struct render *render, const struct express *current, bool is_new,
                         const Ecs__UpdateExpressGatewayServiceRequest *params, struct desired *out)
{
    int r = read_definition(render, current, is_new, params, out);

    out->health_check_path = params->health_check_path;
    if (r == 0)
        r = read_network(render, current, is_new, params, out);
    if (r == 0)
        r = look_up_network(render, out);
    if (r == 0)
        r = read_scaling(render, is_new ? NULL : current->scaling, params->scaling_target, out);
    return render_up(r);
}
