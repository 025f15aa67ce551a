#include "server/api/ecs/checks.h"

#include <stdlib.h>
#include <string.h>

#include "proto/arn/arn.h"
#include "proto/limits/api.h"
#include "proto/limits/ecs.h"
#include "proto/task/task_network.h"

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

void check_page(struct check *check, bool has_max_results, int32_t max_results)
{
    check_range(check, "maxResults", has_max_results, max_results, 1, LIMIT_PAGE);
}

void check_propagate_tags(struct check *check, bool has, Ecs__PropagateTags__Value value)
{
    if (has && value == ECS__PROPAGATE_TAGS__VALUE__SERVICE)
        check_parameter(check, "propagateTags SERVICE is for the tasks of services. Specify "
                               "TASK_DEFINITION or NONE and try again.");
}

void check_platform_version(struct check *check, const char *version, bool may_be_fargate)
{
    if (!version || !*version)
        return;
    if (!may_be_fargate)
        check_parameter(check, "The platform version must be null when specifying an EC2 launch "
                               "type.");
    if (strcmp(version, "LATEST") != 0 && strcmp(version, "1.4.0") != 0)
        check_parameter(check,
                        "The specified platform version does not exist: use LATEST or 1.4.0.");
}

/* Whether the task definition needs a network configuration is checked by apply. */
void check_network(struct check *check, const Ecs__NetworkConfiguration *network,
                   bool may_be_fargate)
{
    const Ecs__AwsVpcConfiguration *vpc = network ? network->awsvpc_configuration : NULL;

    if (!vpc)
        return;
    if (vpc->n_subnets == 0)
        check_parameter(check, "subnets can not be empty.");
    check_count(check, "subnets", vpc->n_subnets, LIMIT_SUBNETS);
    for (size_t i = 0; i < vpc->n_subnets && !check->problem; i++)
        if (!subnet_zone(vpc->subnets[i]))
            check_parameter(check,
                            "The subnet ID '" QUOTED
                            "' does not exist: a zone's subnet is named subnet-ZONE.",
                            vpc->subnets[i]);
    check_count(check, "securityGroups", vpc->n_security_groups, LIMIT_SECURITY_GROUPS);
    for (size_t i = 0; i < vpc->n_security_groups && !check->problem; i++)
        if (!security_group_is_aws_id(vpc->security_groups[i]))
            check_parameter(check, "The security group ID '" QUOTED "' does not exist.",
                            vpc->security_groups[i]);
    if (!may_be_fargate && vpc->has_assign_public_ip &&
        vpc->assign_public_ip == ECS__ASSIGN_PUBLIC_IP__VALUE__ENABLED)
        check_parameter(check, "Assign public IP is not supported for this launch type.");
}
