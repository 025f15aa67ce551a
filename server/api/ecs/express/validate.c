/* Requests about Express services. What they become is validated as well, request by request. */
#include <string.h>

#include "proto/codec/message.h"
#include "proto/limits/ecs.h"
#include "proto/limits/scaling.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/express/wanted.h"
#include "server/api/validate_check.h"

enum { ROLE_CHARS = 2048 };

#define METRIC_REQUESTS ECS__EXPRESS_GATEWAY_SERVICE_SCALING_METRIC__VALUE__REQUEST_COUNT_PER_TARGET

static bool is_blank(const char *text)
{
    return !text || !*text;
}

static void check_container_asked(struct check *check,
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
        check_parameter(check, "awsLogsConfiguration has a logGroup and a logStreamPrefix.");
}

static void check_network_asked(struct check *check,
                                const Ecs__ExpressGatewayServiceNetworkConfiguration *asked)
{
    Ecs__AwsVpcConfiguration vpc = ECS__AWS_VPC_CONFIGURATION__INIT;
    Ecs__NetworkConfiguration network = ECS__NETWORK_CONFIGURATION__INIT;
    static char any[] = "subnet-00000000";
    char *usual[] = {any};

    if (!asked)
        return;
    vpc.n_subnets = asked->n_subnets > 0 ? asked->n_subnets : 1;
    vpc.subnets = asked->n_subnets > 0 ? asked->subnets : usual;
    vpc.n_security_groups = asked->n_security_groups;
    vpc.security_groups = asked->security_groups;
    network.awsvpc_configuration = &vpc;
    check_network(check, &network, true);
}

static void check_scaling(struct check *check, const Ecs__ExpressGatewayScalingTarget *asked)
{
    if (!asked)
        return;
    check_range(check, "scalingTarget.minTaskCount", asked->has_min_task_count,
                asked->min_task_count, 1, LIMIT_DESIRED_COUNT);
    check_range(check, "scalingTarget.maxTaskCount", asked->has_max_task_count,
                asked->max_task_count, 1, LIMIT_DESIRED_COUNT);
    check_range(check, "scalingTarget.autoScalingTargetValue", asked->has_auto_scaling_target_value,
                asked->auto_scaling_target_value, 1, LIMIT_SCALING_REQUESTS);
}

/* A definition of the user's own says all that these members would. */
static void check_definition_asked(struct check *check,
                                   const Ecs__UpdateExpressGatewayServiceRequest *asked)
{
    if (!asked->task_definition_arn)
        return;
    check_task_definition(check, asked->task_definition_arn);
    if (asked->primary_container || asked->execution_role_arn || asked->task_role_arn ||
        asked->cpu || asked->memory || asked->has_cpu_architecture)
        check_parameter(check, "taskDefinitionArn can not be specified together with "
                               "primaryContainer, executionRoleArn, taskRoleArn, cpu, memory or "
                               "cpuArchitecture.");
}

static void check_settings(struct check *check,
                           const Ecs__UpdateExpressGatewayServiceRequest *asked)
{
    check_length(check, "executionRoleArn", asked->execution_role_arn, ROLE_CHARS);
    check_length(check, "taskRoleArn", asked->task_role_arn, ROLE_CHARS);
    if (asked->health_check_path && asked->health_check_path[0] != '/')
        check_parameter(check, "healthCheckPath has to begin with /.");
    check_container_asked(check, asked->primary_container);
    check_network_asked(check, asked->network_configuration);
    check_scaling(check, asked->scaling_target);
    check_definition_asked(check, asked);
}

static void check_service_arn(struct check *check, const char *arn)
{
    if (is_blank(arn))
        check_parameter(check, "serviceArn can not be blank.");
    check_service(check, arn);
}

/* The name is decided once: each step of the creation looks for it. */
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
    const Ecs__UpdateExpressGatewayServiceRequest asked = express_settings(request);

    if (is_blank(request->infrastructure_role_arn))
        check_parameter(check, "infrastructureRoleArn can not be blank.");
    check_length(check, "infrastructureRoleArn", request->infrastructure_role_arn, ROLE_CHARS);
    check_cluster(check, request->cluster);
    check_name(check, "Service name", request->service_name);
    if (!request->primary_container && !request->task_definition_arn)
        check_parameter(check, "primaryContainer or taskDefinitionArn must be specified.");
    check_settings(check, &asked);
    check_tags(check, request->n_tags, request->tags);
}

void validate_update_express(struct check *check, const void *message)
{
    const Ecs__UpdateExpressGatewayServiceRequest *request = message;

    check_service_arn(check, request->service_arn);
    check_settings(check, request);
}

/* For requests that begin with the ARN of a service, and have nothing else to check here. */
void validate_express_alone(struct check *check, const void *message)
{
    const Ecs__DeleteExpressGatewayServiceRequest *request = message;

    check_service_arn(check, request->service_arn);
}
