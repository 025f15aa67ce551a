#include "proto/arn/arn.h"
#include "proto/operator.pb-c.h"
#include "server/api/operator/console/api.h"

enum { MATCH_CHARS = 255, CURSOR_BYTES = 16 << 10 };

void validate_get_overview(struct check *check, const void *request)
{
    const Operator__GetOverviewRequest *body = request;

    check_range(check, "maxServices", body->has_max_services, body->max_services, 0,
                OVERVIEW_ROWS_MAX);
    check_range(check, "maxWorkers", body->has_max_workers, body->max_workers, 0,
                OVERVIEW_ROWS_MAX);
    check_length(check, "match", body->match, MATCH_CHARS);
}

void validate_list_task_summaries(struct check *check, const void *request)
{
    const Operator__ListTaskSummariesRequest *body = request;

    check_name(check, "cluster", body->cluster);
    check_name(check, "service", body->service);
    check_length(check, "match", body->match, MATCH_CHARS);
    check_range(check, "maxResults", body->has_max_results, body->max_results, 1,
                TASK_SUMMARIES_MAX);
    check_range(check, "before", body->has_before, body->before, 1, INT64_MAX);
    if (body->cluster && !body->service)
        check_parameter(check, "cluster is only valid together with service.");
    if (body->worker && body->service)
        check_parameter(check, "Specify either service or worker, not both.");
    if (body->worker && !id_is_valid(body->worker))
        check_parameter(check, "worker must be a worker id of 32 hex digits.");
}

void validate_check_access(struct check *check, const void *request)
{
    const Operator__CheckAccessRequest *body = request;

    check_count(check, "calls", body->n_calls, TRIAL_CALLS_MAX);
    for (size_t i = 0; i < body->n_calls; i++)
        if (!body->calls[i]->target)
            check_parameter(check, "Each call needs a target.");
}

void validate_get_task_output(struct check *check, const void *request)
{
    const Operator__GetTaskOutputRequest *body = request;

    if (body->n_tasks == 0)
        check_parameter(check, "tasks cannot be empty.");
    check_count(check, "tasks", body->n_tasks, OUTPUT_TASKS_MAX);
    for (size_t i = 0; i < body->n_tasks; i++) {
        if (!body->tasks[i]->task || !id_is_valid(body->tasks[i]->task))
            check_parameter(check, "task must be a full task id of 32 hex digits.");
        if (body->tasks[i]->cursor.len > CURSOR_BYTES)
            check_parameter(check, "cursor must come from an earlier response.");
    }
}
