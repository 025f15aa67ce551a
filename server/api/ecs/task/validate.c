#include <string.h>

#include "proto/arn/arn.h"
#include "proto/limits/ecs.h"
#include "proto/limits/names.h"
#include "proto/task/task_definition.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/checks.h"

static void check_container_override(struct check *check, const Ecs__ContainerOverride *override)
{
    static const char *const unsupported[] = {"environment_files", "resource_requirements"};

    if (!override->name || !*override->name)
        check_parameter(check, "Container override name can not be blank.");
    check_unsupported_fields(check, &override->base, "overrides.containerOverrides.", unsupported,
                             sizeof unsupported / sizeof unsupported[0]);
    check_range(check, "cpu", override->has_cpu, override->cpu, 0, LIMIT_TASK_CPU);
    check_range(check, "memory", override->has_memory, override->memory, LIMIT_CONTAINER_MEMORY_MIN,
                LIMIT_TASK_MEMORY);
    check_range(check, "memoryReservation", override->has_memory_reservation,
                override->memory_reservation, LIMIT_CONTAINER_MEMORY_MIN, LIMIT_TASK_MEMORY);
    for (size_t i = 0; i < override->n_environment; i++)
        if (!override->environment[i]->name || !*override->environment[i]->name)
            check_parameter(check, "Environment variable name can not be blank.");
}

static void check_overrides(struct check *check, const Ecs__TaskOverride *overrides)
{
    static const char *const unsupported[] = {"inference_accelerator_overrides",
                                              "ephemeral_storage"};
    uint32_t size;

    if (!overrides)
        return;
    check_unsupported_fields(check, &overrides->base, "overrides.", unsupported,
                             sizeof unsupported / sizeof unsupported[0]);
    if (overrides->cpu && task_cpu_parse(overrides->cpu, &size) != 0)
        check_parameter(check, "Invalid 'cpu' setting for task.");
    if (overrides->memory && task_memory_parse(overrides->memory, &size) != 0)
        check_parameter(check, "Invalid 'memory' setting for task.");
    check_count(check, "overrides.containerOverrides", overrides->n_container_overrides,
                LIMIT_CONTAINERS);
    for (size_t i = 0; i < overrides->n_container_overrides; i++)
        check_container_override(check, overrides->container_overrides[i]);
    if (protobuf_c_message_get_packed_size(&overrides->base) > LIMIT_OVERRIDES_BYTES)
        check_parameter(check, "Overrides longer than %u characters.", LIMIT_OVERRIDES_BYTES);
}

/* Groups that start with "service:" are reserved for the tasks of services. */
static void check_group(struct check *check, const char *group)
{
    check_length(check, "group", group, LIMIT_NAME_CHARS);
    if (group && strncmp(group, "service:", 8) == 0)
        check_parameter(check, "Invalid namespace for group.");
}

void validate_run_task(struct check *check, const void *message)
{
    const Ecs__RunTaskRequest *request = message;

    check_cluster(check, request->cluster);
    check_task_definition(check, request->task_definition);
    check_range(check, "count", request->has_count, request->count, 1, LIMIT_RUN_TASK_COUNT);
    check_capacity_choice(check, request->n_capacity_provider_strategy,
                          request->capacity_provider_strategy, request->has_launch_type);
    check_constraints(check, request->n_placement_constraints, request->placement_constraints);
    check_strategies(check, request->n_placement_strategy, request->placement_strategy);
    check_platform_version(
        check, request->platform_version,
        request->n_capacity_provider_strategy > 0 ||
            (request->has_launch_type && request->launch_type == ECS__LAUNCH_TYPE__VALUE__FARGATE));
    check_network(check, request->network_configuration,
                  !request->has_launch_type ||
                      request->launch_type == ECS__LAUNCH_TYPE__VALUE__FARGATE);
    check_propagate_tags(check, request->has_propagate_tags, request->propagate_tags);
    check_group(check, request->group);
    check_length(check, "startedBy", request->started_by, LIMIT_STARTED_BY_CHARS);
    check_length(check, "referenceId", request->reference_id, LIMIT_REASON_CHARS);
    check_client_token(check, request->client_token, LIMIT_CLIENT_TOKEN_CHARS);
    check_overrides(check, request->overrides);
    check_tags(check, request->n_tags, request->tags);
}

void validate_start_task(struct check *check, const void *message)
{
    const Ecs__StartTaskRequest *request = message;
    size_t count = request->n_container_instances;

    check_cluster(check, request->cluster);
    check_task_definition(check, request->task_definition);
    if (count == 0)
        check_parameter(check, "Container instances cannot be empty.");
    check_count(check, "containerInstances", count, LIMIT_RUN_TASK_COUNT);
    for (size_t i = 0; i < count && !check->problem; i++)
        check_container_instance(check, request->container_instances[i]);
    check_network(check, request->network_configuration, false);
    check_propagate_tags(check, request->has_propagate_tags, request->propagate_tags);
    check_group(check, request->group);
    check_length(check, "startedBy", request->started_by, LIMIT_STARTED_BY_CHARS);
    check_length(check, "referenceId", request->reference_id, LIMIT_REASON_CHARS);
    check_overrides(check, request->overrides);
    check_tags(check, request->n_tags, request->tags);
}

void validate_stop_task(struct check *check, const void *message)
{
    const Ecs__StopTaskRequest *request = message;

    check_cluster(check, request->cluster);
    check_task(check, request->task);
    check_length(check, "reason", request->reason, LIMIT_REASON_CHARS);
}

static void check_tasks(struct check *check, const char *cluster, size_t count, char *const *tasks,
                        size_t max_count)
{
    check_cluster(check, cluster);
    if (count == 0)
        check_parameter(check, "Tasks cannot be empty.");
    check_count(check, "tasks", count, max_count);
    for (size_t i = 0; i < count && !check->problem; i++)
        check_task(check, tasks[i]);
}

void validate_describe_tasks(struct check *check, const void *message)
{
    const Ecs__DescribeTasksRequest *request = message;

    check_tasks(check, request->cluster, request->n_tasks, request->tasks, LIMIT_DESCRIBE_TASKS);
}

void validate_list_tasks(struct check *check, const void *message)
{
    const Ecs__ListTasksRequest *request = message;

    check_cluster(check, request->cluster);
    check_page(check, request->has_max_results, request->max_results);
    if (request->container_instance)
        check_container_instance(check, request->container_instance);
    if (request->service_name)
        check_service(check, request->service_name);
    check_name(check, "family", request->family);
    check_length(check, "startedBy", request->started_by, LIMIT_STARTED_BY_CHARS);
}

void validate_execute_command(struct check *check, const void *message)
{
    const Ecs__ExecuteCommandRequest *request = message;

    check_cluster(check, request->cluster);
    check_task(check, request->task);
    if (!request->command || !*request->command)
        check_parameter(check, "Command cannot be empty.");
}

void validate_get_task_protection(struct check *check, const void *message)
{
    const Ecs__GetTaskProtectionRequest *request = message;

    check_tasks(check, request->cluster, request->n_tasks, request->tasks, LIMIT_DESCRIBE_TASKS);
}

void validate_update_task_protection(struct check *check, const void *message)
{
    const Ecs__UpdateTaskProtectionRequest *request = message;

    check_tasks(check, request->cluster, request->n_tasks, request->tasks, LIMIT_PROTECT_TASKS);
    if (!request->has_protection_enabled)
        check_parameter(check, "protectionEnabled cannot be null.");
    check_range(check, "expiresInMinutes", request->has_expires_in_minutes,
                request->expires_in_minutes, 1, LIMIT_PROTECTED_MINUTES);
}
