#include "proto/limits/ecs.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/checks.h"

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
