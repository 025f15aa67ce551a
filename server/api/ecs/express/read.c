/* Renders Express services. */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/express/address.h"
#include "server/api/ecs/express/desired.h"
#include "server/api/ecs/express/groups.h"
#include "server/api/ecs/tables.h"
#include "server/base/text.h"
#include "server/model/arn/arn.h"
#include "server/model/task/empty_lists.h"

/* ---- a revision */

static char *option_of(const Ecs__LogConfiguration *logs, const char *key)
{
    for (size_t i = 0; i < logs->n_options; i++)
        if (strcmp(logs->options[i]->key, key) == 0)
            return mem_string(logs->options[i]->value);
    return NULL;
}

/* Moves members out of `from`. */
static Ecs__ExpressGatewayContainer *container_of(Ecs__ContainerDefinition *from,
                                                  bool omits_command)
{
    Ecs__ExpressGatewayContainer *container = mem_new(Ecs__ExpressGatewayContainer);

    ecs__express_gateway_container__init(container);
    container->image = steal(from->image);
    if (from->n_port_mappings > 0)
        SET(container, container_port, from->port_mappings[0]->container_port);
    container->repository_credentials = steal(from->repository_credentials);
    MOVE_LIST(container, command, from, command);
    if (!container->command && !omits_command)
        container->command = mem_new(char *); /* It is printed as []. */
    MOVE_LIST(container, environment, from, environment);
    MOVE_LIST(container, secrets, from, secrets);
    if (from->log_configuration &&
        from->log_configuration->log_driver == ECS__LOG_DRIVER__VALUE__awslogs) {
        Ecs__ExpressGatewayServiceAwsLogsConfiguration *logs =
            mem_new(Ecs__ExpressGatewayServiceAwsLogsConfiguration);

        ecs__express_gateway_service_aws_logs_configuration__init(logs);
        logs->log_group = option_of(from->log_configuration, "awslogs-group");
        logs->log_stream_prefix = option_of(from->log_configuration, "awslogs-stream-prefix");
        container->aws_logs_configuration = logs;
    }
    return container;
}

static Ecs__ExpressGatewayScalingTarget *scaling_of(const State__Scaling *scaling)
{
    const Scaling__TargetTrackingScalingPolicyConfiguration *policy = express_policy(scaling);
    Ecs__ExpressGatewayScalingTarget *target = mem_new(Ecs__ExpressGatewayScalingTarget);

    ecs__express_gateway_scaling_target__init(target);
    SET(target, min_task_count, as_count(scaling->min_capacity));
    SET(target, max_task_count, as_count(scaling->max_capacity));
    if (policy) {
        SET(target, auto_scaling_metric, express_metric(policy));
        SET(target, auto_scaling_target_value, (int32_t)policy->target_value);
    }
    return target;
}

static void add_network(const Ecs__NetworkConfiguration *from,
                        Ecs__ExpressGatewayServiceConfiguration *out)
{
    const Ecs__AwsVpcConfiguration *vpc = from ? from->awsvpc_configuration : NULL;
    Ecs__ExpressGatewayServiceNetworkConfiguration *network;

    if (!vpc)
        return;
    network = mem_new(Ecs__ExpressGatewayServiceNetworkConfiguration);
    ecs__express_gateway_service_network_configuration__init(network);
    for (size_t i = 0; i < vpc->n_subnets; i++)
        ADD(network, subnets, mem_string(vpc->subnets[i]));
    for (size_t i = 0; i < vpc->n_security_groups; i++)
        ADD(network, security_groups, mem_string(vpc->security_groups[i]));
    out->network_configuration = network;
}

static int add_definition(struct render *render, const State__Deployment *deployment,
                          Ecs__ExpressGatewayServiceConfiguration *out)
{
    scope(task_definition_record_free) State__TaskDefinition *record = NULL;
    Ecs__RegisterTaskDefinitionRequest *spec;
    int r = table_task_definition(render->txn, deployment->family, deployment->revision, &record);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    spec = record->spec;
    out->task_definition_arn =
        arn_task_definition(render->settings, record->family, record->revision);
    out->execution_role_arn = steal(spec->execution_role_arn);
    out->task_role_arn = steal(spec->task_role_arn);
    out->cpu = steal(spec->cpu);
    out->memory = steal(spec->memory);
    if (spec->runtime_platform && spec->runtime_platform->has_cpu_architecture)
        SET(out, cpu_architecture, spec->runtime_platform->cpu_architecture);
    if (express_container(spec))
        out->primary_container = container_of(
            express_container(spec),
            text_in_array(EMPTY_LISTS_NO_COMMAND, spec->empty_lists, spec->n_empty_lists));
    return 0;
}

static int configuration_of(struct render *render, const struct express *express,
                            const State__Deployment *deployment,
                            Ecs__ExpressGatewayServiceConfiguration **out)
{
    Ecs__ExpressGatewayServiceConfiguration *shown =
        mem_new(Ecs__ExpressGatewayServiceConfiguration);
    int r;

    ecs__express_gateway_service_configuration__init(shown);
    *out = shown;
    shown->service_revision_arn = arn_service_revision(render->settings, express->cluster->name,
                                                       express->service->name, deployment->id);
    SET_TIME(shown, created_at, deployment->created_ms);
    add_network(express->service->spec->network_configuration, shown);
    if (express->group)
        shown->health_check_path = mem_string(express->group->spec->health_check_path);
    if (express->scaling)
        shown->scaling_target = scaling_of(express->scaling);
    r = add_definition(render, deployment, shown);
    if (r == 0)
        r = express_groups_hide(render, express, shown->network_configuration);
    return r < 0 ? err_up(r) : err_up(address_append(render, express, shown));
}

/* ---- a service */

static Ecs__ExpressGatewayServiceStatus *status_of(const State__Service *service)
{
    static const char *const names[] = {
        [STATE__SERVICE_STATUS__SERVICE_ACTIVE] = "ACTIVE",
        [STATE__SERVICE_STATUS__SERVICE_DRAINING] = "DRAINING",
        [STATE__SERVICE_STATUS__SERVICE_INACTIVE] = "INACTIVE",
    };
    Ecs__ExpressGatewayServiceStatus *status = mem_new(Ecs__ExpressGatewayServiceStatus);

    ecs__express_gateway_service_status__init(status);
    status->status_code =
        mem_string(names[service ? service->status : STATE__SERVICE_STATUS__SERVICE_INACTIVE]);
    return status;
}

struct revisions {
    struct render *render;
    const struct express *express;
    Ecs__ECSExpressGatewayService *out;
};

/* Add the older deployments that still have tasks. */
static int each_deployment(void *context, const State__Deployment *record)
{
    struct revisions *revisions = context;
    Ecs__ExpressGatewayServiceConfiguration *shown = NULL;
    int r;

    if (record->seq == revisions->express->service->primary_deployment_seq)
        return WALK_CONTINUE;
    r = configuration_of(revisions->render, revisions->express, record, &shown);
    ADD(revisions->out, active_configurations, shown);
    return err_up(r);
}

/* The primary deployment's revision comes first. */
static int add_revisions(struct render *render, const struct express *express,
                         Ecs__ECSExpressGatewayService *out)
{
    struct revisions revisions = {render, express, out};
    scope(service_deployment_record_free) State__ServiceDeployment *newest = NULL;
    Ecs__ExpressGatewayServiceConfiguration *shown = NULL;
    int r;

    if (!express->deployment)
        return 0;
    r = configuration_of(render, express, express->deployment, &shown);
    ADD(out, active_configurations, shown);
    if (r == 0)
        r = table_deployments(render->txn, express->service->seq, each_deployment, &revisions);
    if (r == 0)
        r = table_newest_rollout(render->txn, &service_deployment_table, express->service->seq,
                                 NULL, &newest);
    if (newest)
        out->current_deployment =
            arn_service_deployment(render->settings, express->cluster->name, express->service->name,
                                   newest->deployment_id);
    return r < 0 ? err_up(r) : 0;
}

static int service_of(struct render *render, const struct express *express, bool tags,
                      Ecs__ECSExpressGatewayService **out)
{
    const State__Service *service = express->service;
    Ecs__ECSExpressGatewayService *shown = mem_new(Ecs__ECSExpressGatewayService);

    ecs__ecsexpress_gateway_service__init(shown);
    *out = shown;
    shown->cluster = mem_string(express->cluster->name);
    shown->status = status_of(service);
    if (!service)
        return 0;
    shown->service_name = mem_string(service->name);
    shown->service_arn = arn_service(render->settings, express->cluster->name, service->name);
    shown->infrastructure_role_arn = mem_string(service->spec->role);
    SET_TIME(shown, created_at, service->created_ms);
    if (express->deployment)
        SET_TIME(shown, updated_at, express->deployment->created_ms);
    for (size_t i = 0; tags && i < service->spec->n_tags; i++)
        ADD(shown, tags, (Ecs__Tag *)message_copy(&service->spec->tags[i]->base));
    return err_up(add_revisions(render, express, shown));
}

int render_create_express(struct render *render)
{
    const Ecs__CreateExpressGatewayServiceRequest *request = render->request;
    Ecs__CreateExpressGatewayServiceResponse *response = render->response;
    scope(express_fini) struct express express = {.cluster = NULL};
    scope(text_free) char *cluster = NULL;
    int r = arn_parse_cluster(request->cluster, &cluster);

    if (r == 0)
        r = express_read(render->txn, cluster, request->service_name, &express);
    if (r < 0)
        return err_up(r);
    if (r > 0 || !express.service)
        return render_gone(render);
    return err_up(service_of(render, &express, true, &response->service));
}

int render_describe_express(struct render *render)
{
    const Ecs__DescribeExpressGatewayServiceRequest *request = render->request;
    Ecs__DescribeExpressGatewayServiceResponse *response = render->response;
    scope(express_fini) struct express express = {.cluster = NULL};
    int r = express_find(render, request->service_arn,
                         COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND, &express);

    if (r != 0)
        return render_up(r);
    return err_up(service_of(render, &express, request->n_include > 0, &response->service));
}

int render_delete_express(struct render *render)
{
    const Ecs__DeleteExpressGatewayServiceRequest *request = render->request;
    Ecs__DeleteExpressGatewayServiceResponse *response = render->response;
    scope(express_fini) struct express express = {.cluster = NULL};
    int r = express_read_arn(render, request->service_arn, &express);

    if (r == 0)
        r = service_of(render, &express, true, &response->service);
    return render_up(r);
}

int render_update_express(struct render *render)
{
    const Ecs__UpdateExpressGatewayServiceRequest *request = render->request;
    Ecs__UpdateExpressGatewayServiceResponse *response = render->response;
    scope(express_fini) struct express express = {.cluster = NULL};
    Ecs__UpdatedExpressGatewayService *shown;
    int r = express_find(render, request->service_arn, COMMAND__ERROR_CODE__ERROR_SERVICE_NOT_FOUND,
                         &express);

    if (r != 0)
        return render_up(r);
    shown = response->service = mem_new(Ecs__UpdatedExpressGatewayService);
    ecs__updated_express_gateway_service__init(shown);
    shown->service_arn = mem_string(request->service_arn);
    shown->cluster = mem_string(express.cluster->name);
    shown->service_name = mem_string(express.service->name);
    shown->status = status_of(express.service);
    SET_TIME(shown, created_at, express.service->created_ms);
    if (!express.deployment)
        return 0;
    SET_TIME(shown, updated_at, express.deployment->created_ms);
    return err_up(
        configuration_of(render, &express, express.deployment, &shown->target_configuration));
}
