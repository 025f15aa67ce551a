
#include "proto/limits/api.h"
#include "proto/limits/ecs.h"
#include "proto/limits/names.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/checks.h"
#include "server/base/text.h"

static const struct field_rule container_override_rules[] = {
    {"name", .required = true, .name = "Container override name"},
    {"environment_files", .unsupported = true,
     .name = "overrides.containerOverrides.environmentFiles"},
    {"resource_requirements", .unsupported = true,
     .name = "overrides.containerOverrides.resourceRequirements"},
    {"cpu", .max = LIMIT_TASK_CPU},
    {"memory", .min = LIMIT_CONTAINER_MEMORY_MIN, .max = LIMIT_TASK_MEMORY},
    {"memory_reservation", .min = LIMIT_CONTAINER_MEMORY_MIN, .max = LIMIT_TASK_MEMORY},
    {"environment",
     .rules = RULES({"name", .required = true, .name = "Environment variable name"})},
    {0},
};

static void check_overrides_size(struct check *check, const void *message)
{
    if (protobuf_c_message_get_packed_size(message) > LIMIT_OVERRIDES_BYTES)
        check_parameter(check, "Overrides longer than %u characters.", LIMIT_OVERRIDES_BYTES);
}

static const struct field_rule override_rules[] = {
    {"inference_accelerator_overrides", .unsupported = true,
     .name = "overrides.inferenceAcceleratorOverrides"},
    {"ephemeral_storage", .unsupported = true, .name = "overrides.ephemeralStorage"},
    {"cpu", .valid = is_task_cpu, .error = "Invalid 'cpu' setting for task."},
    {"memory", .valid = is_task_memory, .error = "Invalid 'memory' setting for task."},
    {"container_overrides", .name = "overrides.containerOverrides", .max = LIMIT_CONTAINERS,
     .rules = container_override_rules},
    {.check = check_overrides_size},
    {0},
};

/* Groups that start with "service:" are reserved for the tasks of services. */
static bool is_standalone_group(const char *group)
{
    return !text_starts_with(group, "service:");
}

const struct field_rule ecs_run_task_rules[] = {
    {"cluster", .text = check_cluster},
    {"task_definition", .text = check_task_definition},
    {"container_instances", .missing = "Container instances cannot be empty.",
     .max = LIMIT_RUN_TASK_COUNT, .text = check_container_instance},
    {"count", .min = 1, .max = LIMIT_RUN_TASK_COUNT},
    {.only = "RunTask", .rules = ecs_capacity_rules},
    {.only = "RunTask", .rules = ecs_placement_rules},
    {.rules = ecs_launch_rules},
    {"propagate_tags", .choices = CHOICES("TASK_DEFINITION", "NONE"),
     .error = "propagateTags SERVICE is for the tasks of services. Specify TASK_DEFINITION or NONE "
              "and try again."},
    {"group", .max = LIMIT_NAME_CHARS},
    {"group", .valid = is_standalone_group, .error = "Invalid namespace for group."},
    {"started_by", .max = LIMIT_STARTED_BY_CHARS},
    {"reference_id", .max = LIMIT_REASON_CHARS},
    {"client_token", .max = LIMIT_CLIENT_TOKEN_CHARS, .text = check_token_characters},
    {"overrides", .rules = override_rules},
    {"tags", .tags = true},
    {0},
};

const struct field_rule ecs_task_rules[] = {
    {"cluster", .text = check_cluster},
    {"task", .text = check_task},
    {"reason", .max = LIMIT_REASON_CHARS},
    {"command", .missing = "Command cannot be empty."},
    {0},
};

const struct field_rule ecs_describe_tasks_rules[] = {
    {"cluster", .text = check_cluster},
    {"tasks", .missing = "Tasks cannot be empty.", .max = LIMIT_DESCRIBE_TASKS, .text = check_task},
    {0},
};

const struct field_rule ecs_list_tasks_rules[] = {
    {"cluster", .text = check_cluster},
    {"max_results", .min = 1, .max = LIMIT_PAGE},
    {"container_instance", .optional = true, .text = check_container_instance},
    {"service_name", .optional = true, .text = check_service},
    {"family", .is_name = true},
    {"started_by", .max = LIMIT_STARTED_BY_CHARS},
    {0},
};

const struct field_rule ecs_protect_tasks_rules[] = {
    {"cluster", .text = check_cluster},
    {"tasks", .missing = "Tasks cannot be empty.", .max = LIMIT_PROTECT_TASKS, .text = check_task},
    {"protection_enabled", .present = true, .error = "protectionEnabled cannot be null."},
    {"expires_in_minutes", .min = 1, .max = LIMIT_PROTECTED_MINUTES},
    {0},
};
