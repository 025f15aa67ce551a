/* A job runs once for each revision of its definition, which is tagged when it has succeeded. */
#include "server/base/text.h"
#include "server/cli/compose/deploy/definitions.h"
#include "server/cli/compose/deploy/steps.h"
#include "server/model/task/service_tags.h"
#include "server/model/task/short_id.h"
#include "server/system/clock.h"

#define COMPLETED_TAG "compose:completed"

static const char *starter_of(struct project *project)
{
    return pool_format(project, "compose/%s", project->name);
}

/* The caller frees the result. */
static json_t *describe_task(struct deploy *deploy, const char *arn)
{
    json_auto_t *response =
        call_send(deploy, ECS "DescribeTasks", NULL, json_pack("{s:[s]}", "tasks", arn));

    return json_incref(value_at(response, "tasks.0"));
}

static bool has_ended(const json_t *task)
{
    return !task || text_equals(text_at(task, "lastStatus"), "STOPPED");
}

/* A program may also exit with 0 when it is told to stop. */
static bool has_succeeded(const json_t *task)
{
    const json_t *code = value_at(task, "containers.0.exitCode");

    return code && json_integer_value(code) == 0 &&
           text_equals(text_at(task, "stopCode"), "EssentialContainerExited");
}

const json_t *task_await_end(struct deploy *deploy, const char *arn)
{
    const char *awaited = pool_format(deploy->project, "the task %s to end", arn);

    for (const uint64_t start_ms = clock_steady_ms();;) {
        json_auto_t *task = describe_task(deploy, arn);

        if (has_ended(task) || !deploy_pause(deploy, start_ms, awaited))
            return pool_keep(deploy->project, steal(task));
    }
}

/* Find the task of an `up` that was killed. One of an older revision must end first. */
static const char *find_task(struct deploy *deploy, const struct plan_service *service,
                             const char *definition, const char *status)
{
    foreach_item (arn, call_list(deploy, ECS "ListTasks", "taskArns", "{s:s, s:s}", "family",
                                 service->ecs_name, "desiredStatus", status)) {
        json_auto_t *task = describe_task(deploy, json_string_value(arn));

        if (text_equals(text_at(task, "taskDefinitionArn"), definition) &&
            (!has_ended(task) || has_succeeded(task)))
            return json_string_value(arn);
        if (!has_ended(task) &&
            text_equals(text_at(task, "startedBy"), starter_of(deploy->project)))
            task_await_end(deploy, json_string_value(arn));
    }
    return NULL;
}

const char *job_run(struct deploy *deploy, const struct plan_service *service,
                    const char *definition)
{
    struct project *project = deploy->project;
    const json_t *planned = plan_resolve(project, service->request, deploy->ids), *response;
    json_t *tags = plan_tags(project, true);

    /* As in Docker, it writes to its volumes beside their services. */
    json_array_append_new(tags, json_pack("{s:s, s:s}", "key", VOLUMES_TAG, "value", "share"));
    response = call(deploy, ECS "RunTask", "{s:s, s:s, s:O, s:O, s:O*}", "taskDefinition",
                    definition, "startedBy", starter_of(project), "tags", tags,
                    "placementConstraints", value_at(planned, "placementConstraints"),
                    "networkConfiguration", value_at(planned, "networkConfiguration"));
    if (text_at(response, "failures.0.reason"))
        project_error(project, service->name, "no worker can run it: %s",
                      text_equals(text_at(response, "failures.0.reason"), "VOLUME")
                          ? "its volumes are on different workers, or on one that cannot"
                          : text_at(response, "failures.0.reason"));
    if (service->model) /* A stand-in has none. */
        deploy_changed(deploy, service->name, "running once");
    return text_at(response, "tasks.0.taskArn");
}

static bool set_completed(struct deploy *deploy, const char *definition, const char *value)
{
    return call(deploy, ECS "TagResource", "{s:s, s:[{s:s, s:s}]}", "resourceArn", definition,
                "tags", "key", COMPLETED_TAG, "value", value);
}

const char *job_start(struct deploy *deploy, const struct plan_service *service,
                      const json_t *definition)
{
    const char *arn = text_at(definition, "taskDefinition.taskDefinitionArn"), *task;
    const char *completed = tag_value(value_at(definition, "tags"), COMPLETED_TAG);
    const bool repeats = deploy->options.recreates;

    if (json_integer_value(value_at(service->request, "desiredCount")) == 0 ||
        (!repeats && text_equals(completed, "true")))
        return NULL;
    if (repeats)
        set_completed(deploy, arn, "false");
    task = find_task(deploy, service, arn, "RUNNING");
    if (!task && !repeats && !completed)
        task = find_task(deploy, service, arn, "STOPPED");
    if (task)
        return task;
    return job_run(
        deploy, service,
        text_at(definition_ensure_pinned(deploy, service), "taskDefinition.taskDefinitionArn"));
}

bool job_poll(struct deploy *deploy, const struct plan_service *service, const char *task)
{
    json_auto_t *described = describe_task(deploy, task);
    const json_t *code = value_at(described, "containers.0.exitCode");
    const char *reason = text_at(described, "stoppedReason");

    if (!has_ended(described) || project_failed(deploy->project))
        return false;
    if (has_succeeded(described))
        return set_completed(deploy, text_at(described, "taskDefinitionArn"), "true");
    if (json_integer_value(code) != 0)
        reason = pool_format(deploy->project, "exit code %lld", json_integer_value(code));
    project_error(deploy->project, NULL, "%s failed: %s. `cais logs --both %s%s` shows its output",
                  service->name, reason ? reason : "its task is gone", short_id(task),
                  contact_flags_text(deploy->contact));
    return false;
}

void tasks_await_end(struct deploy *deploy, const char *service)
{
    for (const char *const *status = (const char *[]){"RUNNING", "STOPPED", NULL}; *status;
         status++)
        foreach_item (arn, call_list(deploy, ECS "ListTasks", "taskArns", "{s:s, s:s}",
                                     "serviceName", service, "desiredStatus", *status))
            task_await_end(deploy, json_string_value(arn));
}

void jobs_stop(struct deploy *deploy)
{
    json_t *arns = call_list(deploy, ECS "ListTasks", "taskArns", "{s:s}", "startedBy",
                             starter_of(deploy->project));

    foreach_item (arn, arns)
        call(deploy, ECS "StopTask", "{s:O, s:s}", "task", arn, "reason", "cais compose down");
    foreach_item (arn, arns)
        task_await_end(deploy, json_string_value(arn));
}
