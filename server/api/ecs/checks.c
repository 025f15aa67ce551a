#include "server/api/ecs/checks.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/limits/ecs.h"
#include "server/model/arn/arn.h"
#include "server/model/task/task_definition.h"
#include "server/model/task/task_network.h"

void check_cluster(struct check *check, const char *cluster)
{
    char *name = NULL;

    if (arn_parse_cluster(cluster, &name) == ARN_MALFORMED)
        check_parameter(check, "Invalid cluster identifier: " QUOTED, cluster);
    free(name);
}

void check_service(struct check *check, const char *service)
{
    char *name = NULL;

    if (!service || !*service)
        check_parameter(check, "Service can not be blank.");
    else if (arn_parse_member(service, "service", &name) == ARN_MALFORMED)
        check_parameter(check, "Invalid service identifier: " QUOTED, service);
    free(name);
}

/* ECS detects a malformed id by its length. Early ECS ids were 36-character UUIDs; Cais has none,
 * so they are accepted here and simply not found. */
static void check_id(struct check *check, const char *what, const char *kind, const char *text)
{
    bool is_first = !check->problem;
    char *id = NULL;

    if (arn_parse_member(text, kind, &id) == ARN_MALFORMED)
        check_parameter(check, "Invalid identifier: " QUOTED, text);
    else if (strlen(id) != ARN_ID_CHARS && strlen(id) != 36)
        check_parameter(check, "%s length should be one of [%d,36]", what, ARN_ID_CHARS);
    check->no_id |= is_first && check->problem;
    free(id);
}

void check_task(struct check *check, const char *task)
{
    if (!task || !*task)
        check_parameter(check, "Task can not be blank.");
    else
        check_id(check, "taskId", "task", task);
}

void check_container_instance(struct check *check, const char *instance)
{
    if (!instance || !*instance)
        check_parameter(check, "Container instance can not be blank.");
    else
        check_id(check, "containerInstanceId", "container-instance", instance);
}

void check_task_definition(struct check *check, const char *definition)
{
    const char *colon = definition ? strrchr(definition, ':') : NULL;
    char *family = NULL;
    uint32_t revision;

    if (!definition || !*definition)
        check_client(check, "TaskDefinition can not be blank.");
    else if (arn_parse_task_definition(definition, &family, &revision) == 0)
        free(family);
    else if (colon && strspn(colon + 1, "0123456789") != strlen(colon + 1))
        check_client(check, "Invalid revision number. Number: " QUOTED, colon + 1);
    else
        check_client(check, "Invalid task definition identifier: " QUOTED, definition);
}

void check_token_characters(struct check *check, const char *token)
{
    check_client_token(check, token, SIZE_MAX);
}

bool is_absolute_path(const char *path)
{
    return *path == '/';
}

bool is_task_cpu(const char *text)
{
    uint32_t units;

    return task_cpu_parse(text, &units) == 0;
}

bool is_task_memory(const char *text)
{
    uint32_t mib;

    return task_memory_parse(text, &mib) == 0;
}

static bool is_subnet(const char *id)
{
    return subnet_zone(id) != NULL;
}

const struct field_rule ecs_subnet_rules[] = {
    {"subnets", .max = LIMIT_SUBNETS},
    {"subnets", .valid = is_subnet,
     .error = "The subnet ID '{value}' does not exist: a zone's subnet is named subnet-ZONE."},
    {"security_groups", .max = LIMIT_SECURITY_GROUPS},
    {"security_groups", .valid = security_group_is_aws_id,
     .error = "The security group ID '{value}' does not exist."},
    {0},
};

/* Apply checks whether the task definition can run with it (server/model/task/task_network.h). */
static const struct field_rule network_rules[] = {
    {"awsvpc_configuration",
     .rules = RULES({"subnets", .required = true}, {.rules = ecs_subnet_rules})},
    {0},
};

static const struct field_rule private_network_rules[] = {
    {"awsvpc_configuration",
     .rules = RULES({"assign_public_ip", .choices = CHOICES("DISABLED"),
                     .error = "Assign public IP is not supported for this launch type."})},
    {0},
};

static bool launches_on_fargate(const ProtobufCMessage *request)
{
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(request->descriptor, "launch_type");

    return message_has(request, field) &&
           message_const_member(request, int, field->offset) == ECS__LAUNCH_TYPE__VALUE__FARGATE;
}

static bool has_other_launch_type(const void *request)
{
    return message_has_value(request, "launch_type") && !launches_on_fargate(request);
}

static bool has_no_platform(const void *request)
{
    return !message_has_value(request, "capacity_provider_strategy") &&
           !launches_on_fargate(request);
}

const struct field_rule ecs_launch_rules[] = {
    {"platform_version", .only = "RunTask CreateService CreateTaskSet", .when = has_no_platform,
     .choices = CHOICES(""),
     .error = "The platform version must be null when specifying an EC2 launch type."},
    {"platform_version", .except = "StartTask", .choices = CHOICES("", "LATEST", "1.4.0"),
     .error = "The specified platform version does not exist: use LATEST or 1.4.0."},
    {"network_configuration", .rules = network_rules},
    {"network_configuration", .only = "StartTask CreateTaskSet", .rules = private_network_rules},
    {"network_configuration", .only = "RunTask CreateService", .when = has_other_launch_type,
     .rules = private_network_rules},
    {0},
};
