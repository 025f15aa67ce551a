#include "server/cli/compose/deploy/tasks.h"

#include "server/base/text.h"
#include "server/model/task/short_id.h"
#include "server/system/clock.h"

enum { DESCRIBED_MAX = 100 };

bool task_is_running(const json_t *task)
{
    return text_equals(text_at(task, "lastStatus"), "RUNNING");
}

bool task_has_stopped(const json_t *task)
{
    return text_equals(text_at(task, "lastStatus"), "STOPPED");
}

bool task_has_started(const json_t *task)
{
    return value_at(task, "startedAt") || task_has_stopped(task);
}

const json_t *task_await(struct deploy *deploy, const char *arn,
                         bool (*condition)(const json_t *task), const char *what)
{
    const char *awaited = pool_format(deploy->project, "the task %s to %s", short_id(arn), what);

    for (const uint64_t start_ms = clock_steady_ms();;) {
        json_auto_t *response =
            call_send(deploy, ECS "DescribeTasks", NULL, json_pack("{s:[s]}", "tasks", arn));

        if (condition(value_at(response, "tasks.0")))
            return value_at(pool_keep(deploy->project, steal(response)), "tasks.0");
        if (deploy->may_retry) /* Another manager will respond. */
            json_object_clear(deploy->project->errors);
        if (!deploy_pause(deploy, start_ms, awaited))
            return NULL;
    }
}

static bool is_older(const json_t *a, const json_t *b)
{
    const double a_time = json_number_value(value_at(a, "createdAt")),
                 b_time = json_number_value(value_at(b, "createdAt"));

    return a_time != b_time ? a_time < b_time
                            : strcmp(text_at(a, "taskArn"), text_at(b, "taskArn")) < 0;
}

static void insert_by_age(json_t *tasks, json_t *task)
{
    size_t at = json_array_size(tasks);

    while (at > 0 && is_older(task, json_array_get(tasks, at - 1)))
        at--;
    json_array_insert(tasks, at, task);
}

/* The name of another project's service may start like this project's. */
static bool is_own(const struct deploy *deploy, const json_t *task)
{
    return text_equals(tag_value(value_at(task, "tags"), PROJECT_TAG), deploy->project->name);
}

/* List the tasks of the ECS service `name` or, if that is NULL, of the family. */
static json_t *list_tasks(struct deploy *deploy, const char *name, const char *family)
{
    json_t *tasks = pool_pack(deploy->project, "[]"), *token = NULL;

    do {
        const json_t *page =
            call(deploy, ECS "ListTasks", "{s:s, s:i, s:O*}", name ? "serviceName" : "family",
                 name ? name : family, "maxResults", DESCRIBED_MAX, "nextToken", token);
        const json_t *described = value_at(page, "taskArns.0")
                                      ? call(deploy, ECS "DescribeTasks", "{s:O, s:[s]}", "tasks",
                                             value_at(page, "taskArns"), "include", "TAGS")
                                      : NULL;

        foreach_item (task, value_at(described, "tasks"))
            if (text_at(task, "taskArn") && (name || is_own(deploy, task)))
                insert_by_age(tasks, task);
        token = value_at(page, "nextToken");
    } while (token);
    return tasks;
}

json_t *deploy_tasks(struct deploy *deploy, const char *service)
{
    const char *family = plan_ecs_name(deploy->project, service),
               *name = deploy_running_name(deploy, family);
    json_t *tasks = list_tasks(deploy, name, family);

    return name || json_array_size(tasks) > 0
               ? tasks
               : list_tasks(deploy, NULL, pool_format(deploy->project, "%s" NAMED_SUFFIX, family));
}

/* A member's message is "member 1 on WORKER (ZONE): primary, ...". */
static const json_t *find_primary(struct deploy *deploy, const json_t *database, json_t *tasks)
{
    foreach_item (info, value_at(database, "StatusInfos")) {
        const char *message = text_at(info, "Message");
        const json_t *workers;

        if (!text_equals(text_at(info, "StatusType"), "member") || !message ||
            !strstr(message, "): primary"))
            continue;
        workers = call_list(
            deploy, ECS "ListContainerInstances", "containerInstanceArns", "{s:s+}", "filter",
            "ec2InstanceId == ", text_at(pool_split(deploy->project, message, ' '), "3"));
        return array_find(tasks, "containerInstanceArn", text_at(workers, "0"));
    }
    return NULL;
}

const json_t *deploy_task_find(struct deploy *deploy, const char *service, unsigned index)
{
    struct project *project = deploy->project;
    const json_t *database = json_object_get(deploy->databases, plan_ecs_name(project, service));
    json_t *running = pool_pack(project, "[]");
    const json_t *found;

    foreach_item (task, deploy_tasks(deploy, service))
        if (task_is_running(task))
            json_array_append(running, task);
    found = database && index == 0 ? find_primary(deploy, database, running)
                                   : json_array_get(running, index > 0 ? index - 1 : 0);
    if (found || project_failed(project))
        return found;
    if (json_array_size(running) == 0)
        return project_error(project, NULL, "%s has no running service %s", project->name, service);
    if (index == 0)
        return project_error(project, service, "has no primary now; --index selects a member");
    return project_error(project, "--index",
                         "must be at most %zu, the number of running tasks of %s",
                         json_array_size(running), service);
}

const char *deploy_container_name(struct deploy *deploy, const char *service)
{
    const char *ecs_name = plan_ecs_name(deploy->project, service);

    return json_object_get(deploy->databases, ecs_name)
               ? NULL
               : ecs_name + strlen(plan_ecs_name(deploy->project, ""));
}
