#include "server/api/ecs/express/wanted.h"

#include <string.h>

#include "proto/arn/arn.h"
#include "proto/codec/message.h"
#include "proto/limits/scaling.h"
#include "proto/task/task_definition.h"
#include "proto/task/task_network.h"
#include "server/api/autoscaling/names.h"
#include "server/api/state/zones.h"

/* ECS's own, for an Express service. */
#define USUAL_CPU    "256"
#define USUAL_MEMORY "512"
#define USUAL_PATH   "/ping"
enum { USUAL_PORT = 80, USUAL_LEAST = 1, USUAL_MOST = 20, USUAL_TARGET = 60 };

Ecs__UpdateExpressGatewayServiceRequest
express_settings(const Ecs__CreateExpressGatewayServiceRequest *asked)
{
    Ecs__UpdateExpressGatewayServiceRequest out = ECS__UPDATE_EXPRESS_GATEWAY_SERVICE_REQUEST__INIT;

    out.execution_role_arn = asked->execution_role_arn;
    out.task_role_arn = asked->task_role_arn;
    out.health_check_path = asked->health_check_path;
    out.primary_container = asked->primary_container;
    out.network_configuration = asked->network_configuration;
    out.cpu = asked->cpu;
    out.memory = asked->memory;
    out.has_cpu_architecture = asked->has_cpu_architecture;
    out.cpu_architecture = asked->cpu_architecture;
    out.scaling_target = asked->scaling_target;
    out.task_definition_arn = asked->task_definition_arn;
    return out;
}

void wanted_fini(struct wanted *wanted)
{
    vpc_choice_fini(&wanted->vpc);
    task_definition_record_free(wanted->chosen);
    if (wanted->definition)
        message_free(&wanted->definition->base);
    if (wanted->network)
        message_free(&wanted->network->base);
    *wanted = (struct wanted){.chosen = NULL};
}

const char *wanted_path(const struct wanted *wanted)
{
    return wanted->health_check_path ? wanted->health_check_path : USUAL_PATH;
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
                                      const Ecs__ExpressGatewayServiceAwsLogsConfiguration *asked)
{
    Ecs__LogConfiguration *logs = mem_new(Ecs__LogConfiguration);

    ecs__log_configuration__init(logs);
    SET(logs, log_driver, ECS__LOG_DRIVER__VALUE__awslogs);
    add_option(logs, "awslogs-group", asked->log_group);
    add_option(logs, "awslogs-region", settings->region);
    add_option(logs, "awslogs-stream-prefix", asked->log_stream_prefix);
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
                                              const Ecs__ExpressGatewayContainer *asked)
{
    Ecs__ExpressGatewayContainer *copy = (Ecs__ExpressGatewayContainer *)message_copy(&asked->base);
    Ecs__ContainerDefinition *container = mem_new(Ecs__ContainerDefinition);

    ecs__container_definition__init(container);
    container->name = mem_string(EXPRESS_CONTAINER);
    container->image = steal(copy->image);
    container->repository_credentials = steal(copy->repository_credentials);
    MOVE_LIST(container, command, copy, command);
    MOVE_LIST(container, environment, copy, environment);
    MOVE_LIST(container, secrets, copy, secrets);
    ADD(container, port_mappings,
        port_new(asked->has_container_port ? asked->container_port : USUAL_PORT));
    if (asked->aws_logs_configuration)
        container->log_configuration = logs_of(settings, asked->aws_logs_configuration);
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
    spec->cpu = mem_string(USUAL_CPU);
    spec->memory = mem_string(USUAL_MEMORY);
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

static void make_definition(const State__Settings *settings, const struct express *present,
                            bool is_new, const Ecs__UpdateExpressGatewayServiceRequest *asked,
                            struct wanted *out)
{
    Ecs__RegisterTaskDefinitionRequest *spec =
        is_new
            ? definition_new(asked->network_configuration != NULL)
            : (Ecs__RegisterTaskDefinitionRequest *)message_copy(&present->definition->spec->base);

    put_text(&spec->family, present->name);
    put_text(&spec->execution_role_arn, asked->execution_role_arn);
    put_text(&spec->task_role_arn, asked->task_role_arn);
    put_text(&spec->cpu, asked->cpu);
    put_text(&spec->memory, asked->memory);
    if (asked->has_cpu_architecture)
        put_architecture(spec, asked->cpu_architecture);
    if (asked->primary_container)
        put_container(spec, container_of(settings, asked->primary_container));
    task_definition_defaults(spec);
    out->definition = spec;
}

/* The user's own, which needs what there is to reach. */
static int choose_definition(struct render *render, const char *asked, struct wanted *out)
{
    scope(text_free) char *family = NULL;
    uint32_t revision = 0;
    int r = arn_parse_task_definition(asked, &family, &revision);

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

static int read_definition(struct render *render, const struct express *present, bool is_new,
                           const Ecs__UpdateExpressGatewayServiceRequest *asked, struct wanted *out)
{
    int r = 0;

    if (asked->task_definition_arn)
        r = choose_definition(render, asked->task_definition_arn, out);
    else
        make_definition(render->settings, present, is_new, asked, out);
    if (r == 0)
        out->port = express_port(out->chosen ? out->chosen->spec : out->definition);
    return render_up(r);
}

/* ---- the network */

/* Tasks with addresses of their own are in all zones, unless somebody says in which. */
static int add_subnets(struct txn *txn, Ecs__AwsVpcConfiguration *vpc)
{
    scope(zones_fini) struct zones zones = {0};
    int r = zones_read(txn, &zones, NULL);

    for (size_t i = 0; i < zones.count && r == 0; i++)
        ADD(vpc, subnets, subnet_of_zone(zones.names[i]));
    return err_up(r);
}

static int make_network(struct txn *txn,
                        const Ecs__ExpressGatewayServiceNetworkConfiguration *asked,
                        struct wanted *out)
{
    Ecs__AwsVpcConfiguration *vpc = mem_new(Ecs__AwsVpcConfiguration);

    ecs__aws_vpc_configuration__init(vpc);
    out->network = mem_new(Ecs__NetworkConfiguration);
    ecs__network_configuration__init(out->network);
    out->network->awsvpc_configuration = vpc;
    for (size_t i = 0; asked && i < asked->n_subnets; i++)
        ADD(vpc, subnets, mem_string(asked->subnets[i]));
    for (size_t i = 0; asked && i < asked->n_security_groups; i++)
        ADD(vpc, security_groups, mem_string(asked->security_groups[i]));
    return vpc->n_subnets > 0 ? 0 : err_up(add_subnets(txn, vpc));
}

static int read_network(struct render *render, const struct express *present, bool is_new,
                        const Ecs__UpdateExpressGatewayServiceRequest *asked, struct wanted *out)
{
    const Ecs__ExpressGatewayServiceNetworkConfiguration *network = asked->network_configuration;
    const Ecs__CreateServiceRequest *spec = is_new ? NULL : present->service->spec;
    bool has_address = task_has_address(out->chosen ? out->chosen->spec : out->definition);

    if (!is_new && has_address != (spec->network_configuration != NULL))
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_UNSUPPORTED_FEATURE,
                             "A change of an Express service between networkMode awsvpc and others "
                             "is not supported by Cais: create another service.");
    if (!has_address && network)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "networkConfiguration is of services whose tasks have networkMode "
                             "awsvpc: a new Express service has it if it is created with one.");
    if (!has_address)
        return 0;
    if (!network && spec) {
        out->network =
            (Ecs__NetworkConfiguration *)message_copy(&spec->network_configuration->base);
        return 0;
    }
    return err_up(make_network(render->txn, network, out));
}

/* The load balancer is made before the service, so a flaw has to be found here. */
static int look_up_network(struct render *render, struct wanted *out)
{
    int r = vpc_choice_read(render->txn, vpc_names_of(out->network), &out->vpc);
    scope(text_free) char *objection = r == 0 ? vpc_choice_objection(&out->vpc) : NULL;

    if (objection)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "%s", objection);
    return err_up(r);
}

/* ---- scaling */

static void keep_scaling(const State__Scaling *scaling, struct wanted *out)
{
    const Scaling__TargetTrackingScalingPolicyConfiguration *policy = express_policy(scaling);

    out->least = as_count(scaling->min_capacity);
    out->most = as_count(scaling->max_capacity);
    if (!policy)
        return;
    out->target = (int32_t)policy->target_value;
    out->metric = express_metric(policy);
}

static int read_scaling(struct render *render, const State__Scaling *present,
                        const Ecs__ExpressGatewayScalingTarget *asked, struct wanted *out)
{
    out->least = USUAL_LEAST;
    out->most = USUAL_MOST;
    out->target = USUAL_TARGET;
    if (present)
        keep_scaling(present, out);
    if (!asked)
        return 0;
    if (asked->has_min_task_count)
        out->least = asked->min_task_count;
    if (asked->has_max_task_count)
        out->most = asked->max_task_count;
    else if (!present && out->most < out->least)
        out->most = out->least;
    if (asked->has_auto_scaling_metric)
        out->metric = asked->auto_scaling_metric;
    if (asked->has_auto_scaling_target_value)
        out->target = asked->auto_scaling_target_value;
    if (out->metric != METRIC(REQUEST_COUNT_PER_TARGET) &&
        out->target > (int32_t)LIMIT_SCALING_PERCENT)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "scalingTarget.autoScalingTargetValue is a number of percent from 1 "
                             "to %u.",
                             LIMIT_SCALING_PERCENT);
    if (out->least > out->most)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "scalingTarget.minTaskCount %d is above maxTaskCount %d.", out->least,
                             out->most);
    return 0;
}

int wanted_read(struct render *render, const struct express *present, bool is_new,
                const Ecs__UpdateExpressGatewayServiceRequest *asked, struct wanted *out)
{
    int r = read_definition(render, present, is_new, asked, out);

    out->health_check_path = asked->health_check_path;
    if (r == 0)
        r = read_network(render, present, is_new, asked, out);
    if (r == 0)
        r = look_up_network(render, out);
    if (r == 0)
        r = read_scaling(render, is_new ? NULL : present->scaling, asked->scaling_target, out);
    return render_up(r);
}
