#include <stdlib.h>

#include "proto/limits/ecs.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/checks.h"
#include "server/model/arn/arn.h"

static void check_task_set(struct check *check, const char *task_set)
{
    char *id = NULL;

    if (!task_set || !*task_set)
        check_parameter(check, "Task set can not be blank.");
    else if (arn_parse_task_set(task_set, &id) == ARN_MALFORMED)
        check_parameter(check, "Invalid task set identifier: " QUOTED, task_set);
    free(id);
}

static void check_scale(struct check *check, const void *message)
{
    const Ecs__Scale *scale = message;

    if (scale->has_value && !(scale->value >= 0 && scale->value <= 100))
        check_parameter(check, "Scale value must be between 0 and 100.");
}

const struct field_rule ecs_task_set_rules[] = {
    {"cluster", .text = check_cluster},
    {"service", .text = check_service},
    {"task_set", .text = check_task_set},
    {"task_sets", .text = check_task_set},
    {"primary_task_set", .text = check_task_set},
    {"task_definition", .text = check_task_definition},
    {"service_registries", .unsupported = true},
    {"capacity_provider_strategy", .unsupported = true},
    {"launch_type", .choices = CHOICES("EC2"),
     NOT_SUPPORTED("launchType of a task set other than EC2")},
    {.only = "CreateTaskSet", .rules = ecs_load_balancer_rules},
    {"load_balancers",
     .rules = RULES({"advanced_configuration", .unsupported = true,
                     .name = "loadBalancers.advancedConfiguration of a task set"})},
    {.only = "CreateTaskSet", .rules = ecs_launch_rules},
    {"scale", .only = "UpdateTaskSet", .required = true, .name = "Scale",
     .rules = RULES({"value", .required = true, .name = "Scale"})},
    {"scale", .check = check_scale},
    {"client_token", .max = LIMIT_SERVICE_TOKEN_CHARS, .text = check_token_characters},
    {"tags", .tags = true},
    {0},
};
