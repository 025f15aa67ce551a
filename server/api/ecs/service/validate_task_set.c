#include <stdlib.h>

#include "proto/arn/arn.h"
#include "proto/codec/message.h"
#include "proto/limits/ecs.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/checks.h"

static void check_task_set(struct check *check, const char *task_set)
{
    char *id = NULL;

    if (!task_set || !*task_set)
        check_parameter(check, "Task set can not be blank.");
    else if (arn_parse_task_set(task_set, &id) == ARN_MALFORMED)
        check_parameter(check, "Invalid task set identifier: " QUOTED, task_set);
    free(id);
}

static void check_scale(struct check *check, const Ecs__Scale *scale)
{
    if (scale && scale->has_value && !(scale->value >= 0 && scale->value <= 100))
        check_parameter(check, "Scale value must be between 0 and 100.");
}

void validate_create_task_set(struct check *check, const void *message)
{
    static const char *const unsupported[] = {"service_registries", "capacity_provider_strategy"};
    const Ecs__CreateTaskSetRequest *request = message;

    check_cluster(check, request->cluster);
    check_service(check, request->service);
    check_task_definition(check, request->task_definition);
    check_unsupported_fields(check, &request->base, "", unsupported,
                             sizeof unsupported / sizeof unsupported[0]);
    check_unsupported(
        check, request->has_launch_type && request->launch_type != ECS__LAUNCH_TYPE__VALUE__EC2,
        "launchType of a task set other than EC2");
    check_load_balancers(check, request->n_load_balancers, request->load_balancers);
    for (size_t i = 0; i < request->n_load_balancers; i++)
        check_unsupported(
            check,
            message_has_non_default(&request->load_balancers[i]->base, "advanced_configuration"),
            "loadBalancers.advancedConfiguration of a task set");
    check_platform_version(check, request->platform_version, false);
    check_network(check, request->network_configuration, false);
    check_scale(check, request->scale);
    check_client_token(check, request->client_token, LIMIT_SERVICE_TOKEN_CHARS);
    check_tags(check, request->n_tags, request->tags);
}

void validate_update_task_set(struct check *check, const void *message)
{
    const Ecs__UpdateTaskSetRequest *request = message;

    check_cluster(check, request->cluster);
    check_service(check, request->service);
    check_task_set(check, request->task_set);
    if (!request->scale || !request->scale->has_value)
        check_parameter(check, "Scale can not be blank.");
    check_scale(check, request->scale);
}

void validate_delete_task_set(struct check *check, const void *message)
{
    const Ecs__DeleteTaskSetRequest *request = message;

    check_cluster(check, request->cluster);
    check_service(check, request->service);
    check_task_set(check, request->task_set);
}

void validate_describe_task_sets(struct check *check, const void *message)
{
    const Ecs__DescribeTaskSetsRequest *request = message;

    check_cluster(check, request->cluster);
    check_service(check, request->service);
    for (size_t i = 0; i < request->n_task_sets && !check->problem; i++)
        check_task_set(check, request->task_sets[i]);
}

void validate_update_service_primary_task_set(struct check *check, const void *message)
{
    const Ecs__UpdateServicePrimaryTaskSetRequest *request = message;

    check_cluster(check, request->cluster);
    check_service(check, request->service);
    check_task_set(check, request->primary_task_set);
}
