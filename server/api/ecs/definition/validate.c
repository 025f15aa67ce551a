#include <string.h>

#include "proto/limits/api.h"
#include "proto/limits/ecs.h"
#include "proto/limits/names.h"
#include "proto/limits/rpc.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/checks.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/arn/arn.h"
#include "server/model/efs/efs_volume.h"
#include "server/model/task/container_names.h"
#include "server/model/task/docker_labels.h"
#include "server/model/task/fargate.h"
#include "server/model/task/listen_variables.h"
#include "server/model/task/quantity.h"
#include "server/model/task/secret_file.h"
#include "server/model/task/task_definition.h"

enum { EPHEMERAL_GIB_MIN = 21, EPHEMERAL_GIB_MAX = 200 };

#define MEMORY_RANGE                                                                               \
    .min = LIMIT_CONTAINER_MEMORY_MIN, .max = INT32_MAX,                                           \
    CLIENT_ERROR("Invalid setting for container '{owner}'. 'memory' and 'memoryReservation' "      \
                 "should be at least {min}.")

/* ---- containers */

static void check_memory(struct check *check, const void *message)
{
    const Ecs__RegisterTaskDefinitionRequest *spec = check->request;
    const Ecs__ContainerDefinition *container = message;

    if (!spec->memory && !container->has_memory && !container->has_memory_reservation)
        check_client(check,
                     "Invalid setting for container '%s'. At least one of 'memory' or "
                     "'memoryReservation' must be specified.",
                     container->name);
    if (container->has_memory && container->has_memory_reservation &&
        container->memory < container->memory_reservation)
        check_client(check,
                     "Invalid setting for container '%s'. 'memory' should not be less than "
                     "'memoryReservation'.",
                     container->name);
}

static void check_labels(struct check *check, const void *message)
{
    const Ecs__ContainerDefinition *container = message;
    const char *problem = docker_labels_problem(check->request, container);
    const char *names = container_names_label(container);

    if (names && !container_names_are_valid(names))
        check_client(check,
                     "The docker label " CONTAINER_NAMES_LABEL " must be host names, separated by "
                     "commas, with at most %d characters in all.",
                     CONTAINER_NAMES_CHARS);
    if (problem)
        check_client(check, "%s", problem);
    if (!listen_variables_is_valid(listen_variables_label(container)))
        check_client(check, "The docker label " LISTEN_VARIABLES_LABEL " must be on or off.");
}

static void check_secret(struct check *check, const Ecs__ContainerDefinition *container,
                         const Ecs__Secret *secret)
{
    if (!secret->name || !*secret->name || (strchr(secret->name, '=') && !secret_is_file(secret)) ||
        !secret->value_from || !*secret->value_from) {
        check_client(check, "Invalid secret for container '%s'. It needs a name and a valueFrom.",
                     container->name);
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

static void check_secrets(struct check *check, const void *message)
{
    const Ecs__ContainerDefinition *container = message;

    for (size_t i = 0; i < container->n_secrets && !check->problem; i++)
        check_secret(check, container, container->secrets[i]);
}

static void check_secret_files(struct check *check, const void *message)
{
    const Ecs__ContainerDefinition *container = message;
    scope(secret_files_fini) struct secret_files files = {0};
    scope(text_free) char *problem = secret_files_parse(container, &files);

    if (problem)
        check_client(check, "Invalid secret for container '%s'. %s.", container->name, problem);
}

static void check_environment_file(struct check *check, const char *arn)
{
    if (!arn || !text_starts_with(arn, "arn:") || !text_ends_with(arn, ".env"))
        check_client(check,
                     "Invalid environmentFiles value '%s'. It should be the ARN of an "
                     "object in Amazon S3 whose name ends in .env.",
                     arn ? arn : "");
}

static bool is_variable_name(const char *name)
{
    return !strchr(name, '=');
}

static const struct field_rule variable_rules[] = {
    {"name", .required = true, .valid = is_variable_name,
     CLIENT_ERROR("Invalid environment variable name for container '{owner}'.")},
    {0},
};

static const struct field_rule credentials_rules[] = {
    {"credentials_parameter", .required = true,
     CLIENT_ERROR("repositoryCredentials.credentialsParameter should not be null or empty.")},
    {0},
};

static const struct field_rule container_rules[] = {
    {"name", .missing = "Container.name should not be null or empty.", .max = LIMIT_NAME_CHARS,
     CLIENT_ERROR("Container.name is longer than {max}.")},
    {"name", .is_owner = true, .valid = name_is_valid,
     CLIENT_ERROR("Container.name contains invalid characters.")},
    {"image", .required = true, CLIENT_ERROR("Container.image should not be null or empty.")},
    {"memory", MEMORY_RANGE},
    {"memory_reservation", MEMORY_RANGE},
    {.check = check_memory},
    {"cpu", .max = LIMIT_TASK_CPU, CLIENT_ERROR("Invalid 'cpu' setting for container '{owner}'.")},
    {"port_mappings", .max = LIMIT_PORT_MAPPINGS, .rules = ecs_port_rules},
    {.check = check_labels},
    {"environment_files", .max = LIMIT_ENVIRONMENT_FILES,
     .rules = RULES({"value", .text = check_environment_file})},
    {.check = check_secrets},
    {"repository_credentials", .rules = credentials_rules},
    {"environment", .rules = variable_rules},
    {.check = check_secret_files},
    {"stop_timeout", .max = LIMIT_STOP_TIMEOUT_S},
    {"start_timeout", .max = LIMIT_STOP_TIMEOUT_S},
    {"log_configuration", .rules = ecs_log_rules},
    {.rules = ecs_isolation_rules},
    {"health_check", .rules = ecs_health_check_rules},
    {"restart_policy", .rules = ecs_restart_rules},
    {0},
};

static void check_names_differ(struct check *check, const void *earlier, const void *element)
{
    const Ecs__ContainerDefinition *other = earlier, *container = element;

    if (strcmp(container->name, other->name) == 0)
        check_client(check, "Container names should be unique. Duplicate name '%s'.",
                     container->name);
}

static void check_essential(struct check *check, size_t count, const void *elements)
{
    Ecs__ContainerDefinition *const *containers = elements;

    for (size_t i = 0; i < count; i++)
        if (!containers[i]->has_essential || containers[i]->essential)
            return;
    check_client(check, "A task definition must have at least one essential container.");
}

/* ---- the task */

static void check_efs_count(struct check *check, const void *message)
{
    struct efs_attributes needs;

    efs_attributes_of(message, &needs);
    if (needs.overflows)
        check_client(check,
                     "Too many EFS volumes. They should name at most %d file systems and access "
                     "points; a file system with 'iam' counts twice.",
                     EFS_ATTRIBUTES_MAX);
}

static void check_resources(struct check *check, const void *message)
{
    State__Quantity **resources = NULL;
    size_t count = 0;

    if (task_definition_resources(message, &count, &resources) == TASK_DEFINITION_MALFORMED)
        check_client(check,
                     "Invalid resourceRequirements. The value should be a number of GPUs from 1 to "
                     "%u, or the deviceName of one of the inferenceAccelerators.",
                     LIMIT_RESOURCE_UNITS);
    quantities_free(resources, count);
}

static void check_size(struct check *check, const void *message)
{
    size_t bytes = protobuf_c_message_get_packed_size(message);

    if (bytes > LIMIT_TASK_DEFINITION_BYTES)
        check_client(check, "Actual length: '%zu'. Max allowed length is '%u' bytes.", bytes,
                     LIMIT_TASK_DEFINITION_BYTES);
}

/* Check the containers' shares of the task's CPU and memory, using ECS's messages where they are
 * known. */
static void check_share(struct check *check, const void *message)
{
    const Ecs__RegisterTaskDefinitionRequest *spec = message;
    uint32_t task_cpu = 0, task_memory = 0;
    int64_t cpu = 0, reserved = 0;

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

static bool requires_fargate(const void *message)
{
    return fargate_is_required(message);
}

static void check_fargate_size(struct check *check, const void *message)
{
    const Ecs__RegisterTaskDefinitionRequest *spec = message;

    if (!fargate_accepts(spec->cpu, spec->memory))
        check_client(check, "No Fargate configuration exists for given values.");
}

static const struct field_rule fargate_rules[] = {
    {"cpu", .required = true,
     CLIENT_ERROR("Fargate requires that 'cpu' be defined at the task level.")},
    {"memory", .required = true,
     CLIENT_ERROR("Fargate requires that 'memory' be defined at the task level.")},
    {.check = check_fargate_size},
    {"network_mode", .choices = CHOICES("awsvpc"),
     CLIENT_ERROR("Fargate only supports network mode 'awsvpc'.")},
    {"pid_mode", .choices = CHOICES("task"),
     CLIENT_ERROR("Fargate only supports pid mode 'task'.")},
    {0},
};

static const struct field_rule platform_rules[] = {
    {"operating_system_family", .choices = CHOICES("LINUX"),
     NOT_SUPPORTED("runtimePlatform.operatingSystemFamily other than LINUX (Windows containers)")},
    {0},
};

const struct field_rule ecs_register_rules[] = {
    {"family", .missing = "Family should not be null or empty.", .max = LIMIT_NAME_CHARS,
     CLIENT_ERROR("Family is longer than {max}.")},
    {"family", .valid = name_is_valid, CLIENT_ERROR("Family contains invalid characters.")},
    /* Checked early, because a Windows definition also has paths that are invalid on Linux. */
    {"runtime_platform", .rules = platform_rules},
    {"volumes", .max = LIMIT_VOLUMES},
    {.check = check_efs_count},
    {"volumes", .rules = ecs_volume_rules},
    {"container_definitions", .missing = "Container list cannot be empty.", .max = LIMIT_CONTAINERS,
     CLIENT_ERROR("A task definition cannot have more than {max} containers."),
     .rules = container_rules, .pair = check_names_differ, .list = check_essential},
    {"cpu", .valid = is_task_cpu, CLIENT_ERROR("Invalid 'cpu' setting for task.")},
    {"memory", .valid = is_task_memory, CLIENT_ERROR("Invalid 'memory' setting for task.")},
    {.check = check_size},
    {"ephemeral_storage",
     .rules = RULES({"size_in_gib", .name = "ephemeralStorage.sizeInGiB", .defaults_to_zero = true,
                     .min = EPHEMERAL_GIB_MIN, .max = EPHEMERAL_GIB_MAX})},
    {.check = check_share},
    {.when = requires_fargate, .rules = fargate_rules},
    {"proxy_configuration", .unsupported = true},
    {.check = check_dependencies},
    {.check = check_firelens},
    {.check = check_host_ports},
    {"inference_accelerators", .max = LIMIT_RESOURCES},
    {.check = check_resources},
    {"placement_constraints", .max = LIMIT_PLACEMENT_CONSTRAINTS,
     .rules = ecs_definition_constraint_rules},
    {"tags", .tags = true},
    {0},
};

/* ---- the other operations */

static bool has_revision(const char *text)
{
    scope(text_free) char *family = NULL;
    uint32_t revision = 0;

    return arn_parse_task_definition(text, &family, &revision) == 0 && revision > 0;
}

const struct field_rule ecs_definition_rules[] = {
    {"task_definition", .text = check_task_definition},
    {"task_definition", .only = "DeregisterTaskDefinition", .valid = has_revision,
     CLIENT_ERROR("Revision is missing.")},
    /* A malformed name becomes an entry of failures[], like a missing definition. */
    {"task_definitions", .missing = "TaskDefinitions cannot be empty.",
     .max = LIMIT_DELETE_TASK_DEFINITIONS},
    {"family_prefix", .is_name = true},
    {"max_results", .min = 1, .max = LIMIT_PAGE},
    {0},
};
