/* Validates Express service requests. Each request that they are composed into is validated as
 * well. */

#include "proto/codec/message.h"
#include "proto/limits/ecs.h"
#include "proto/limits/scaling.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/checks.h"
#include "server/api/ecs/express/desired.h"

enum { ROLE_CHARS = 2048 };

#define INCOMPLETE_LOGS "awsLogsConfiguration must have a logGroup and a logStreamPrefix."

static const struct field_rule container_rules[] = {
    {"image", .name = "primaryContainer.image", .required = true},
    {"container_port", .name = "primaryContainer.containerPort", .min = 1, .max = UINT16_MAX},
    {"aws_logs_configuration", .rules = RULES({"log_group", .missing = INCOMPLETE_LOGS},
                                              {"log_stream_prefix", .missing = INCOMPLETE_LOGS})},
    {0},
};

static const struct field_rule scaling_target_rules[] = {
    {"min_task_count", .name = "scalingTarget.minTaskCount", .min = 1, .max = LIMIT_DESIRED_COUNT},
    {"max_task_count", .name = "scalingTarget.maxTaskCount", .min = 1, .max = LIMIT_DESIRED_COUNT},
    {"auto_scaling_target_value", .name = "scalingTarget.autoScalingTargetValue", .min = 1,
     .max = LIMIT_SCALING_REQUESTS},
    {0},
};

static void check_has_workload(struct check *check, const void *message)
{
    const Ecs__CreateExpressGatewayServiceRequest *request = message;

    if (!request->primary_container && !request->task_definition_arn)
        check_parameter(check, "primaryContainer or taskDefinitionArn must be specified.");
}

/* A user's own task definition already specifies everything that these members would. */
static void check_own_definition(struct check *check, const void *message)
{
    const Ecs__UpdateExpressGatewayServiceRequest *params = message;

    if (!params->task_definition_arn)
        return;
    if (params->primary_container || params->execution_role_arn || params->task_role_arn ||
        params->cpu || params->memory || params->has_cpu_architecture)
        check_parameter(check, "taskDefinitionArn can not be specified together with "
                               "primaryContainer, executionRoleArn, taskRoleArn, cpu, memory or "
                               "cpuArchitecture.");
}

static void check_first_definition(struct check *check, const void *message)
{
    const Ecs__UpdateExpressGatewayServiceRequest params = express_settings(message);

    check_own_definition(check, &params);
}

const struct field_rule ecs_express_rules[] = {
    {"service_arn", .required = true, .text = check_service},
    {"infrastructure_role_arn", .required = true, .max = ROLE_CHARS},
    {"cluster", .text = check_cluster},
    {"service_name", .name = "Service name", .is_name = true},
    {.only = "CreateExpressGatewayService", .check = check_has_workload},
    {"execution_role_arn", .max = ROLE_CHARS},
    {"task_role_arn", .max = ROLE_CHARS},
    {"health_check_path", .valid = is_absolute_path, .error = "healthCheckPath must begin with /."},
    {"primary_container", .rules = container_rules},
    {"network_configuration", .rules = ecs_subnet_rules},
    {"scaling_target", .rules = scaling_target_rules},
    {"task_definition_arn", .optional = true, .text = check_task_definition},
    {.only = "CreateExpressGatewayService", .check = check_first_definition},
    {.only = "UpdateExpressGatewayService", .check = check_own_definition},
    {"tags", .tags = true},
    {0},
};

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
