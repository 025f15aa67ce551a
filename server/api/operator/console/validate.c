#include "proto/operator.pb-c.h"
#include "server/api/operator/console/api.h"
#include "server/model/arn/arn.h"

enum { MATCH_CHARS = 255, CURSOR_BYTES = 16 << 10 };

static void check_selection(struct check *check, const void *request)
{
    const Operator__ListTaskSummariesRequest *body = request;

    if (body->cluster && !body->service)
        check_parameter(check, "cluster is only valid together with service.");
    if (body->worker && body->service)
        check_parameter(check, "Specify either service or worker, not both.");
}

static const struct field_rule output_rules[] = {
    {"task", .present = true, .valid = id_is_valid,
     .error = "task must be a full task id of 32 hex digits."},
    {"cursor", .max = CURSOR_BYTES, .error = "cursor must come from an earlier response."},
    {0},
};

const struct field_rule console_rules[] = {
    {"max_services", .max = OVERVIEW_ROWS_MAX},
    {"max_workers", .max = OVERVIEW_ROWS_MAX},
    {"cluster", .is_name = true},
    {"service", .is_name = true},
    {"match", .max = MATCH_CHARS},
    {"max_results", .min = 1, .max = TASK_SUMMARIES_MAX},
    {"before", .min = 1, .max = INT64_MAX},
    {.only = "ListTaskSummaries", .check = check_selection},
    {"worker", .valid = id_is_valid, .error = "worker must be a worker id of 32 hex digits."},
    {"calls", .max = TRIAL_CALLS_MAX,
     .rules = RULES({"target", .present = true, .error = "Each call needs a target."})},
    {"tasks", .only = "GetTaskOutput", .missing = "tasks cannot be empty.", .max = OUTPUT_TASKS_MAX,
     .rules = output_rules},
    {0},
};
