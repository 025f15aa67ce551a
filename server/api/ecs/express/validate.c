/* Validates Express service requests. Each request that they are composed into is validated as
 * well. */
#include <string.h>

#include "proto/codec/message.h"
#include "proto/limits/ecs.h"
#include "proto/limits/scaling.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/checks.h"
#include "server/api/ecs/express/desired.h"

enum { ROLE_CHARS = 2048 };

#define METRIC_REQUESTS ECS__EXPRESS_GATEWAY_SERVICE_SCALING_METRIC__VALUE__REQUEST_COUNT_PER_TARGET

static bool is_blank(const char *text)
{
    return !text || !*text;
}

static void check_primary_container(struct check *check,
                                    const Ecs__ExpressGatewayContainer *container)
{
    const Ecs__ExpressGatewayServiceAwsLogsConfiguration *logs;

    if (!container)
        return;
    logs = container->aws_logs_configuration;
    if (is_blank(container->image))
        check_parameter(check, "primaryContainer.image can not be blank.");
    check_range(check, "primaryContainer.containerPort", container->has_container_port,
                container->container_port, 1, UINT16_MAX);
    if (logs && (is_blank(logs->log_group) || is_blank(logs->log_stream_prefix)))
        check_parameter(check, "awsLogsConfiguration must have a logGroup and a logStreamPrefix.");
}

static void check_express_network(struct check *check,
                                  const Ecs__ExpressGatewayServiceNetworkConfiguration *params)
{
    Ecs__AwsVpcConfiguration vpc = ECS__AWS_VPC_CONFIGURATION__INIT;
    Ecs__NetworkConfiguration network = ECS__NETWORK_CONFIGURATION__INIT;
    static char placeholder[] = "subnet-00000000";
    char *placeholder_subnets[] = {placeholder};

    if (!params)
        return;
    vpc.n_subnets = params->n_subnets > 0 ? params->n_subnets : 1;
    vpc.subnets = params->n_subnets > 0 ? params->subnets : placeholder_subnets;
    vpc.n_security_groups = params->n_security_groups;
    vpc.security_groups = params->security_groups;
    network.awsvpc_configuration = &vpc;
    check_network(check, &network, true);
}

static void check_scaling(struct check *check, const Ecs__ExpressGatewayScalingTarget *params)
{
    if (!params)
        return;
    check_range(check, "scalingTarget.minTaskCount", params->has_min_task_count,
                params->min_task_count, 1, LIMIT_DESIRED_COUNT);
    check_range(check, "scalingTarget.maxTaskCount", params->has_max_task_count,
                params->max_task_count, 1, LIMIT_DESIRED_COUNT);
    check_range(check, "scalingTarget.autoScalingTargetValue",
                params->has_auto_scaling_target_value, params->auto_scaling_target_value, 1,
                LIMIT_SCALING_REQUESTS);
}

/* A user's own task definition already specifies everything that these members would. */
static void check_own_definition(struct check *check,
                                 const Ecs__UpdateExpressGatewayServiceRequest *params)
{
    if (!params->task_definition_arn)
        return;
    check_task_definition(check, params->task_definition_arn);
    if (params->primary_container || params->execution_role_arn || params->task_role_arn ||
        params->cpu || params->memory || params->has_cpu_architecture)
        check_parameter(check, "taskDefinitionArn can not be specified together with "
                               "primaryContainer, executionRoleArn, taskRoleArn, cpu, memory or "
                               "cpuArchitecture.");
}

static void check_settings(struct check *check,
                           const Ecs__UpdateExpressGatewayServiceRequest *params)
{
    check_length(check, "executionRoleArn", params->execution_role_arn, ROLE_CHARS);
    check_length(check, "taskRoleArn", params->task_role_arn, ROLE_CHARS);
    if (params->health_check_path && params->health_check_path[0] != '/')
        check_parameter(check, "healthCheckPath must begin with /.");
    check_primary_container(check, params->primary_container);
    check_express_network(check, params->network_configuration);
    check_scaling(check, params->scaling_target);
    check_own_definition(check, params);
}

static void check_service_arn(struct check *check, const char *arn)
{
    if (is_blank(arn))
        check_parameter(check, "serviceArn can not be blank.");
    check_service(check, arn);
}

/* The name is chosen once, because each step of the creation looks it up. */
int prepare_create_express(ProtobufCMessage *message, random_source *random_fill, char *secret)
{
    Ecs__CreateExpressGatewayServiceRequest *request =
        (Ecs__CreateExpressGatewayServiceRequest *)message;
    uint32_t number;
    int r;

    (void)secret;
    if (request->service_name)
        return 0;
    r = random_fill(&number, sizeof number);
    if (r == 0)
        request->service_name = mem_format("express-%08x", number);
    return err_up(r);
}

void validate_create_express(struct check *check, const void *message)
{
    const Ecs__CreateExpressGatewayServiceRequest *request = message;
    const Ecs__UpdateExpressGatewayServiceRequest params = express_settings(request);

    if (is_blank(request->infrastructure_role_arn))
        check_parameter(check, "infrastructureRoleArn can not be blank.");
    check_length(check, "infrastructureRoleArn", request->infrastructure_role_arn, ROLE_CHARS);
    check_cluster(check, request->cluster);
    check_name(check, "Service name", request->service_name);
    if (!request->primary_container && !request->task_definition_arn)
        check_parameter(check, "primaryContainer or taskDefinitionArn must be specified.");
    check_settings(check, &params);
    check_tags(check, request->n_tags, request->tags);
}

void validate_update_express(struct check *check, const void *message)
{
    const Ecs__UpdateExpressGatewayServiceRequest *request = message;

    check_service_arn(check, request->service_arn);
    check_settings(check, request);
}

/* For requests whose first member is a service ARN and that need no other checks. */
void validate_express_arn_only(struct check *check, const void *message)
{
    const Ecs__DeleteExpressGatewayServiceRequest *request = message;

    check_service_arn(check, request->service_arn);
}
