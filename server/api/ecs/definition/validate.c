#include <stdlib.h>
#include <string.h>

#include "proto/arn/arn.h"
#include "proto/base/mem.h"
#include "proto/limits/ecs.h"
#include "proto/limits/names.h"
#include "proto/limits/rpc.h"
#include "proto/task/fargate.h"
#include "proto/task/listen_variables.h"
#include "proto/task/quantity.h"
#include "proto/task/secret_file.h"
#include "proto/task/task_definition.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/checks.h"

enum { EPHEMERAL_GIB_MIN = 21, EPHEMERAL_GIB_MAX = 200 };

static const char *const unsupported_fields[] = {
    "proxy_configuration",
};

static void check_container_name(struct check *check, const char *name)
{
    if (!name || !*name)
        check_client(check, "Container.name should not be null or empty.");
    else if (strlen(name) > LIMIT_NAME_CHARS)
        check_client(check, "Container.name is longer than %u.", LIMIT_NAME_CHARS);
    else if (!name_is_valid(name))
        check_client(check, "Container.name contains invalid characters.");
}

static void check_container_size(struct check *check, const Ecs__ContainerDefinition *container,
                                 bool task_has_memory)
{
    const char *name = container->name ? container->name : "";

    if (!task_has_memory && !container->has_memory && !container->has_memory_reservation)
        check_client(check,
                     "Invalid setting for container '%s'. At least one of 'memory' or "
                     "'memoryReservation' must be specified.",
                     name);
    if ((container->has_memory && container->memory < LIMIT_CONTAINER_MEMORY_MIN) ||
        (container->has_memory_reservation &&
         container->memory_reservation < LIMIT_CONTAINER_MEMORY_MIN))
        check_client(check,
                     "Invalid setting for container '%s'. 'memory' and 'memoryReservation' should "
                     "be at least %d.",
                     name, LIMIT_CONTAINER_MEMORY_MIN);
    if (container->has_memory && container->has_memory_reservation &&
        container->memory < container->memory_reservation)
        check_client(check,
                     "Invalid setting for container '%s'. 'memory' should not be less than "
                     "'memoryReservation'.",
                     name);
    if (container->has_cpu && (container->cpu < 0 || container->cpu > (int32_t)LIMIT_TASK_CPU))
        check_client(check, "Invalid 'cpu' setting for container '%s'.", name);
}

static void check_secret(struct check *check, const Ecs__ContainerDefinition *container,
                         const Ecs__Secret *secret)
{
    if (!secret->name || !*secret->name || (strchr(secret->name, '=') && !secret_is_file(secret)) ||
        !secret->value_from || !*secret->value_from) {
        check_client(check, "Invalid secret for container '%s'. It needs a name and a valueFrom.",
                     container->name ? container->name : "");
        return;
    }
    for (size_t i = 0; i < container->n_environment && !check->problem; i++)
        if (container->environment[i]->name &&
            strcmp(container->environment[i]->name, secret->name) == 0)
            check_client(check,
                         "The secret name must be unique and not shared with any new or existing "
                         "environment variables set on the container, such as '%s'.",
                         secret->name);
}

static void check_secret_files(struct check *check, const Ecs__ContainerDefinition *container)
{
    scope(secret_files_fini) struct secret_files files = {0};
    scope(text_free) char *problem = check->problem ? NULL : secret_files_parse(container, &files);

    if (problem)
        check_client(check, "Invalid secret for container '%s'. %s.", container->name, problem);
}

static void check_environment_file(struct check *check, const Ecs__EnvironmentFile *file)
{
    static const char prefix[] = "arn:", suffix[] = ".env";
    size_t len = file->value ? strlen(file->value) : 0;

    if (len < strlen(prefix) + strlen(suffix) ||
        strncmp(file->value, prefix, strlen(prefix)) != 0 ||
        strcmp(file->value + len - strlen(suffix), suffix) != 0)
        check_client(check,
                     "Invalid environmentFiles value '%s'. It should be the ARN of an "
                     "object in Amazon S3 whose name ends in .env.",
                     file->value ? file->value : "");
}

static void check_environment(struct check *check, const Ecs__ContainerDefinition *container)
{
    const Ecs__RepositoryCredentials *credentials = container->repository_credentials;

    if (!listen_variables_is_valid(listen_variables_label(container)))
        check_client(check, "The docker label " LISTEN_VARIABLES_LABEL " must be on or off.");
    check_count(check, "environmentFiles", container->n_environment_files, LIMIT_ENVIRONMENT_FILES);
    for (size_t i = 0; i < container->n_environment_files && !check->problem; i++)
        check_environment_file(check, container->environment_files[i]);
    for (size_t i = 0; i < container->n_secrets && !check->problem; i++)
        check_secret(check, container, container->secrets[i]);
    if (credentials &&
        (!credentials->credentials_parameter || !*credentials->credentials_parameter))
        check_client(check, "repositoryCredentials.credentialsParameter should not be null or "
                            "empty.");
    for (size_t i = 0; i < container->n_environment; i++) {
        const char *name = container->environment[i]->name;

        if (!name || !*name || strchr(name, '='))
            check_client(check, "Invalid environment variable name for container '%s'.",
                         container->name ? container->name : "");
    }
}

static void check_container(struct check *check, const Ecs__RegisterTaskDefinitionRequest *spec,
                            const Ecs__ContainerDefinition *container)
{
    check_container_name(check, container->name);
    if (!container->image || !*container->image)
        check_client(check, "Container.image should not be null or empty.");
    check_container_size(check, container, spec->memory != NULL);
    check_count(check, "portMappings", container->n_port_mappings, LIMIT_PORT_MAPPINGS);
    for (size_t i = 0; i < container->n_port_mappings && !check->problem; i++)
        check_port(check, spec, container->port_mappings[i]);
    check_environment(check, container);
    check_secret_files(check, container);
    check_range(check, "stopTimeout", container->has_stop_timeout, container->stop_timeout, 0,
                LIMIT_STOP_TIMEOUT_S);
    check_range(check, "startTimeout", container->has_start_timeout, container->start_timeout, 0,
                LIMIT_STOP_TIMEOUT_S);
    check_log_configuration(check, container->log_configuration);
    check_isolated(check, spec, container);
    check_health_check(check, container);
    check_restart_policy(check, container);
}

static void check_containers(struct check *check, const Ecs__RegisterTaskDefinitionRequest *spec)
{
    size_t count = spec->n_container_definitions;
    bool essential = false;

    if (count == 0)
        check_client(check, "Container list cannot be empty.");
    if (count > LIMIT_CONTAINERS)
        check_client(check, "A task definition cannot have more than %u containers.",
                     LIMIT_CONTAINERS);
    for (size_t i = 0; i < count && !check->problem; i++) {
        const Ecs__ContainerDefinition *container = spec->container_definitions[i];

        check_container(check, spec, container);
        for (size_t other = 0; other < i && !check->problem; other++)
            if (strcmp(container->name, spec->container_definitions[other]->name) == 0)
                check_client(check, "Container names should be unique. Duplicate name '%s'.",
                             container->name);
        essential = essential || !container->has_essential || container->essential;
    }
    if (!essential)
        check_client(check, "A task definition must have at least one essential container.");
}

static void check_resources(struct check *check, const Ecs__RegisterTaskDefinitionRequest *spec)
{
    State__Quantity **resources = NULL;
    size_t count = 0;

    check_count(check, "inferenceAccelerators", spec->n_inference_accelerators, LIMIT_RESOURCES);
    if (task_definition_resources(spec, &count, &resources) == TASK_DEFINITION_MALFORMED)
        check_client(check,
                     "Invalid resourceRequirements. The value should be a number of GPUs from 1 to "
                     "%u, or the deviceName of one of the inferenceAccelerators.",
                     LIMIT_RESOURCE_UNITS);
    quantities_free(resources, count);
}

static void check_size(struct check *check, const Ecs__RegisterTaskDefinitionRequest *spec)
{
    size_t bytes = protobuf_c_message_get_packed_size(&spec->base);
    uint32_t size;

    if (spec->cpu && task_cpu_parse(spec->cpu, &size) == TASK_DEFINITION_MALFORMED)
        check_client(check, "Invalid 'cpu' setting for task.");
    if (spec->memory && task_memory_parse(spec->memory, &size) == TASK_DEFINITION_MALFORMED)
        check_client(check, "Invalid 'memory' setting for task.");
    if (bytes > LIMIT_TASK_DEFINITION_BYTES)
        check_client(check, "Actual length: '%zu'. Max allowed length is '%u' bytes.", bytes,
                     LIMIT_TASK_DEFINITION_BYTES);
}

/* Check the containers' shares of the task's CPU and memory, using ECS's messages where they are
 * known. */
static void check_share(struct check *check, const Ecs__RegisterTaskDefinitionRequest *spec)
{
    uint32_t task_cpu = 0, task_memory = 0;
    int64_t cpu = 0, reserved = 0;

    if (check->problem)
        return;
    if (spec->cpu)
        (void)task_cpu_parse(spec->cpu, &task_cpu);
    if (spec->memory)
        (void)task_memory_parse(spec->memory, &task_memory);
    for (size_t i = 0; i < spec->n_container_definitions; i++) {
        const Ecs__ContainerDefinition *container = spec->container_definitions[i];

        if (task_memory > 0 && container->has_memory && container->memory > (int64_t)task_memory)
            check_client(check,
                         "The 'memory' setting for container '%s' is greater than for the task.",
                         container->name);
        cpu += container->has_cpu ? container->cpu : 0;
        reserved += container->has_memory_reservation ? container->memory_reservation : 0;
    }
    if (task_cpu > 0 && cpu > task_cpu)
        check_client(
            check,
            "The 'cpu' settings for the containers add up to %lld, but the task has only %u.",
            (long long)cpu, task_cpu);
    if (task_memory > 0 && reserved > task_memory)
        check_client(check,
                     "The 'memoryReservation' settings for the containers add up to %lld, but the "
                     "task has only %u.",
                     (long long)reserved, task_memory);
}

static void check_compatibility(struct check *check, const Ecs__RegisterTaskDefinitionRequest *spec,
                                Ecs__Compatibility__Value compatibility)
{
    if (compatibility != ECS__COMPATIBILITY__VALUE__FARGATE)
        return;
    if (!spec->cpu)
        check_client(check, "Fargate requires that 'cpu' be defined at the task level.");
    if (!spec->memory)
        check_client(check, "Fargate requires that 'memory' be defined at the task level.");
    if (!fargate_accepts(spec->cpu, spec->memory))
        check_client(check, "No Fargate configuration exists for given values.");
    if (spec->has_network_mode && spec->network_mode != ECS__NETWORK_MODE__VALUE__awsvpc)
        check_client(check, "Fargate only supports network mode 'awsvpc'.");
    if (spec->has_pid_mode && spec->pid_mode != ECS__PID_MODE__VALUE__task)
        check_client(check, "Fargate only supports pid mode 'task'.");
}

/* Checked first, because a Windows definition also has paths that are invalid on Linux. */
static void check_platform(struct check *check, const Ecs__RuntimePlatform *platform)
{
    check_unsupported(
        check,
        platform && platform->has_operating_system_family &&
            platform->operating_system_family != ECS__OSFAMILY__VALUE__LINUX,
        "runtimePlatform.operatingSystemFamily other than LINUX (Windows containers)");
}

void validate_register_task_definition(struct check *check, const void *message)
{
    const Ecs__RegisterTaskDefinitionRequest *request = message;

    if (!request->family || !*request->family)
        check_client(check, "Family should not be null or empty.");
    else if (strlen(request->family) > LIMIT_NAME_CHARS)
        check_client(check, "Family is longer than %u.", LIMIT_NAME_CHARS);
    else if (!name_is_valid(request->family))
        check_client(check, "Family contains invalid characters.");
    check_platform(check, request->runtime_platform);
    check_volumes(check, request);
    check_containers(check, request);
    check_size(check, request);
    if (request->ephemeral_storage)
        check_range(check, "ephemeralStorage.sizeInGiB", true,
                    request->ephemeral_storage->size_in_gib, EPHEMERAL_GIB_MIN, EPHEMERAL_GIB_MAX);
    check_share(check, request);
    for (size_t i = 0; i < request->n_requires_compatibilities; i++)
        check_compatibility(check, request, request->requires_compatibilities[i]);
    check_unsupported_fields(check, &request->base, "", unsupported_fields,
                             sizeof unsupported_fields / sizeof unsupported_fields[0]);
    check_dependencies(check, request);
    check_firelens(check, request);
    check_host_ports(check, request);
    check_resources(check, request);
    check_definition_constraints(check, request->n_placement_constraints,
                                 request->placement_constraints);
    check_tags(check, request->n_tags, request->tags);
}

void validate_describe_task_definition(struct check *check, const void *message)
{
    const Ecs__DescribeTaskDefinitionRequest *request = message;

    check_task_definition(check, request->task_definition);
}

void validate_list_task_definitions(struct check *check, const void *message)
{
    const Ecs__ListTaskDefinitionsRequest *request = message;

    check_name(check, "familyPrefix", request->family_prefix);
    check_page(check, request->has_max_results, request->max_results);
}

void validate_list_task_definition_families(struct check *check, const void *message)
{
    const Ecs__ListTaskDefinitionFamiliesRequest *request = message;

    check_name(check, "familyPrefix", request->family_prefix);
    check_page(check, request->has_max_results, request->max_results);
}

void validate_deregister_task_definition(struct check *check, const void *message)
{
    const Ecs__DeregisterTaskDefinitionRequest *request = message;
    const char *text = request->task_definition;
    uint32_t revision = 0;
    char *family = NULL;

    check_task_definition(check, text);
    if (text && arn_parse_task_definition(text, &family, &revision) == 0 && revision == 0)
        check_client(check, "Revision is missing.");
    free(family);
}

/* A malformed name is not refused here: it becomes an entry of failures[], like a missing
 * definition. */
void validate_delete_task_definitions(struct check *check, const void *message)
{
    const Ecs__DeleteTaskDefinitionsRequest *request = message;

    if (request->n_task_definitions == 0)
        check_parameter(check, "TaskDefinitions cannot be empty.");
    check_count(check, "taskDefinitions", request->n_task_definitions,
                LIMIT_DELETE_TASK_DEFINITIONS);
}
