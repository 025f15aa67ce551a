#include "server/cli/compose/deploy/stand_in.h"

#include "server/base/text.h"
#include "server/cli/compose/deploy/definitions.h"
#include "server/cli/compose/deploy/pins.h"
#include "server/cli/compose/deploy/steps.h"
#include "server/cli/compose/deploy/tasks.h"
#include "server/cli/compose/read/scalars.h"
#include "server/model/task/docker_labels.h"
#include "server/model/task/volume.h"

#define LIFETIME_S "3600" /* If the client is killed, the task ends by itself. */

const json_t *stand_in_find_definition(struct deploy *deploy, const char *service)
{
    const char *name = plan_ecs_name(deploy->project, service);
    const char *arn = text_at(json_object_get(deploy->services, name), "taskDefinition");

    if (json_object_get(deploy->databases, name) ||
        json_array_size(deploy_tasks(deploy, service)) > 0 ||
        text_equals(text_at(json_object_get(deploy->services, name), "schedulingStrategy"),
                    "DAEMON"))
        return NULL;
    return definition_find(deploy, arn ? arn : name);
}

/* Return the volume of the innermost mount that has the path, or NULL. */
static const json_t *volume_at(struct project *project, const json_t *definition, const char *path)
{
    const char *within =
        pool_format(project, "%s/", path_clean(project, pool_format(project, "/%s", path)));
    const char *nearest = "", *name = NULL;

    foreach_item (point, value_at(definition, "containerDefinitions.0.mountPoints")) {
        const char *target = pool_format(project, "%s/", text_at(point, "containerPath"));

        if (text_starts_with(within, target) && strlen(target) > strlen(nearest)) {
            nearest = target;
            name = text_at(point, "sourceVolume");
        }
    }
    return array_find(value_at(definition, "volumes"), "name", name);
}

static bool is_lasting(const json_t *volume)
{
    return text_equals(text_at(volume, "dockerVolumeConfiguration.scope"), "shared");
}

/* Its other files are read-only, so that nothing is copied to where it would be lost. */
static json_t *definition_of(struct project *project, const char *service, const json_t *described)
{
    static const char *const kept[] = {
        "name", "image", "user", "mountPoints", "secrets", "repositoryCredentials", NULL};
    const json_t *original = value_at(described, "taskDefinition.containerDefinitions.0");
    json_t *labels = pool_pack(project, "{s:s, s:s*}", STOP_SIGNAL_LABEL, "SIGKILL",
                               IMAGE_DIGEST_LABEL, pin_of_definition(described));
    json_t *container =
        pool_pack(project, "{s:[s, s], s:i, s:b, s:O}", "entryPoint", "sleep", LIFETIME_S,
                  "memoryReservation", 16, "readonlyRootFilesystem", true, "dockerLabels", labels);

    for (const char *const *key = kept; *key; key++)
        json_object_set(container, *key, value_at(original, *key));
    foreach_member (label, value_at(original, "dockerLabels"))
        if (text_starts_with(label.key, SUBPATH_LABEL))
            json_object_set(labels, label.key, label.value);
    return pool_pack(project, "{s:s+, s:s, s:O, s:[O], s:O}", "family",
                     plan_ecs_name(project, service), ONE_OFF_SUFFIX, "networkMode", "none",
                     "volumes", value_at(described, "taskDefinition.volumes"),
                     "containerDefinitions", container, "tags", plan_tags(project, true));
}

static const char *run_task(struct deploy *deploy, const char *service, const char *definition)
{
    struct project *project = deploy->project;
    const struct plan_service job = {
        .name = service,
        .request =
            pool_pack(project, "{s:[{s:s, s:s}]}", "placementConstraints", "type", "memberOf",
                      "expression", "attribute:" DOCKER_LABELS_ATTRIBUTE " exists")};

    return job_run(deploy, &job, definition);
}

const json_t *stand_in_start(struct deploy *deploy, const char *service, const json_t *described,
                             const char *path)
{
    struct project *project = deploy->project;
    const char *definition, *arn;
    const json_t *task;

    if (!is_lasting(volume_at(project, value_at(described, "taskDefinition"), path)))
        return project_error(project, service,
                             "has no running task, and %s is in none of its volumes", path);
    definition = text_at(
        call(deploy, ECS "RegisterTaskDefinition", "O", definition_of(project, service, described)),
        "taskDefinition.taskDefinitionArn");
    if (!definition)
        return NULL;
    arn = run_task(deploy, service, definition);
    task = arn ? task_await(deploy, arn, task_has_started, "start") : NULL;
    definition_discard(deploy, definition);
    if (task_has_stopped(task))
        return project_error(project, service,
                             "has no running task, and `sleep` does not run in its image: %s",
                             text_at(task, "stoppedReason"));
    return task;
}

void stand_in_stop(struct deploy *deploy, const json_t *task)
{
    json_t *errors = deploy->project->errors;

    deploy->project->errors = pool_pack(deploy->project, "{}");
    call(deploy, ECS "StopTask", "{s:s, s:s}", "task", text_at(task, "taskArn"), "reason",
         "cais compose cp");
    task_await_end(deploy, text_at(task, "taskArn"));
    json_object_update(errors, deploy->project->errors);
    deploy->project->errors = errors;
}
