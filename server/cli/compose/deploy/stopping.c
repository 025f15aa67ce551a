#include "server/cli/compose/deploy/stopping.h"

#include "server/base/number.h"
#include "server/base/text.h"
#include "server/cli/compose/deploy/definitions.h"
#include "server/cli/compose/deploy/steps.h"
#include "server/cli/compose/deploy/tasks.h"
#include "server/cli/compose/read/scalars.h"
#include "server/cli/reply.h"
#include "server/cli/services/listing.h"
#include "server/model/task/image_volumes.h"
#include "server/system/clock.h"

static const json_t *described_of(struct deploy *deploy, const char *service)
{
    return json_object_get(deploy->services, plan_ecs_name(deploy->project, service));
}

static json_t *model_of(const struct deploy *deploy, const char *service)
{
    return json_object_get(value_at(deploy->project->model, "services"), service);
}

static bool is_daemon(const json_t *described)
{
    return text_equals(text_at(described, "schedulingStrategy"), "DAEMON");
}

/* ---- data */

/* Return the paths of the image's VOLUME instructions, and of anonymous volumes. */
static json_t *volume_paths(struct deploy *deploy, const char *service)
{
    const char *reason = text_at(deploy_tasks(deploy, service), "0.containers.0.reason");
    json_t *paths = reason && text_starts_with(reason, IMAGE_VOLUMES_PREFIX)
                        ? pool_split(deploy->project, reason + strlen(IMAGE_VOLUMES_PREFIX), ',')
                        : pool_pack(deploy->project, "[]");

    foreach_item (mount, value_at(model_of(deploy, service), "volumes"))
        if (text_equals(text_at(mount, "type"), "volume") && !text_at(mount, "source"))
            json_array_append(paths, value_at(mount, "target"));
    return paths;
}

/* A tmpfs is lost in Docker too. */
static bool is_lost(const json_t *definition, const char *path)
{
    const json_t *container = value_at(definition, "containerDefinitions.0");
    const json_t *mount = array_find(value_at(container, "mountPoints"), "containerPath", path);
    const json_t *volume =
        array_find(value_at(definition, "volumes"), "name", text_at(mount, "sourceVolume"));

    return !array_find(value_at(container, "linuxParameters.tmpfs"), "containerPath", path) &&
           !json_is_true(value_at(mount, "readOnly")) && !value_at(volume, "host.sourcePath") &&
           !text_equals(text_at(volume, "dockerVolumeConfiguration.scope"), "shared");
}

/* Return the paths whose data Docker would keep, and that end with the service's only task. */
static json_t *lost_paths(struct deploy *deploy, const char *service)
{
    const json_t *described = described_of(deploy, service), *definition;
    json_t *paths = pool_pack(deploy->project, "{}");

    if (reply_number(described, "runningCount") != 1 || is_daemon(described))
        return paths;
    definition =
        value_at(definition_find(deploy, text_at(described, "taskDefinition")), "taskDefinition");
    foreach_item (item, definition ? volume_paths(deploy, service) : NULL) {
        const char *path = path_clean(deploy->project, json_string_value(item));

        if (*path == '/' && is_lost(definition, path))
            set_add(paths, path);
    }
    return paths;
}

void service_check_stop(struct deploy *deploy, const char *service)
{
    foreach_member (path, lost_paths(deploy, service))
        project_error(deploy->project, service,
                      "would lose the data in %s, which is in no lasting volume. Nothing was "
                      "stopped; `cais services scale %s 0` stops it anyway",
                      path.key, plan_ecs_name(deploy->project, service));
}

void services_check_upgrade(struct deploy *deploy)
{
    json_t *lost = pool_pack(deploy->project, "{}"); /* No call is sent after the first error. */

    foreach_service (service, deploy->plan) {
        const json_t *in_use = definition_in_use(deploy, service);

        if (in_use && !tag_value(value_at(in_use, "tags"), RULES_TAG) && !service->is_one_off &&
            !json_is_true(value_at(service->model, STATELESS_KEY)) &&
            reply_number(described_of(deploy, service->name), "desiredCount") > 0)
            json_object_set(lost, service->name, lost_paths(deploy, service->name));
    }
    foreach_member (service, lost)
        foreach_member (path, service.value)
            project_error(deploy->project, service.key,
                          "the upgrade would lose the data in %s, which is in no lasting volume. "
                          "Copy out what you need (docs/guides/compose.md), discard the rest with "
                          "`cais services scale %s 0`, and repeat this command",
                          path.key, plan_ecs_name(deploy->project, service.key));
}

/* ---- changes */

/* Return the daemon's own constraints, and perhaps the one that stops it. */
static json_t *constraints_of(struct project *project, const json_t *described, bool is_stopped)
{
    json_t *constraints = pool_pack(project, "[]");

    foreach_item (constraint, value_at(described, "placementConstraints"))
        if (!text_equals(text_at(constraint, "expression"), NOWHERE))
            json_array_append(constraints, constraint);
    if (is_stopped)
        json_array_append_new(constraints,
                              json_pack("{s:s, s:s}", "type", "memberOf", "expression", NOWHERE));
    return constraints;
}

/* For a daemon, any count above 0 means all workers. */
static void set_count(struct deploy *deploy, const json_t *described, json_int_t count)
{
    const char *name = text_at(described, "serviceName");

    if (is_daemon(described))
        call(deploy, ECS "UpdateService", "{s:s, s:O, s:b}", "service", name,
             "placementConstraints", constraints_of(deploy->project, described, count == 0),
             "forceNewDeployment", true);
    else
        call(deploy, ECS "UpdateService", "{s:s, s:I}", "service", name, "desiredCount", count);
}

static bool is_stopped(const json_t *described)
{
    return is_daemon(described) ? array_find(value_at(described, "placementConstraints"),
                                             "expression", NOWHERE) != NULL
                                : reply_number(described, "desiredCount") == 0;
}

bool service_stop(struct deploy *deploy, const char *service)
{
    const json_t *described = described_of(deploy, service);

    if (is_stopped(described))
        return false;
    call(deploy, ECS "TagResource", "{s:s, s:[{s:s, s:s}]}", "resourceArn",
         text_at(described, "serviceArn"), "tags", "key", STOPPED_TAG, "value",
         pool_format(deploy->project, "%lld",
                     is_daemon(described) ? 1 : reply_number(described, "desiredCount")));
    set_count(deploy, described, 0);
    return true;
}

static json_int_t planned_count(const json_t *model)
{
    const json_t *count = value_at(model, "deploy.replicas");

    count = count ? count : value_at(model, "scale");
    return count ? json_integer_value(count) : 1;
}

bool service_start(struct deploy *deploy, const char *service, bool even_if_ended)
{
    const json_t *described = described_of(deploy, service);
    const char *remembered = tag_value(value_at(described, "tags"), STOPPED_TAG);
    const json_int_t count = remembered      ? (json_int_t)number_prefix(remembered)
                             : even_if_ended ? planned_count(model_of(deploy, service))
                                             : 0;
    const bool starts = is_stopped(described) && count > 0;

    if (starts)
        set_count(deploy, described, count);
    service_forget_stop(deploy, described);
    return starts;
}

/* ---- waiting */

/* Return whether all tasks run and, if `until_healthy`, none has a check that is yet to pass. */
static bool has_started(struct deploy *deploy, const char *service, const json_t *condition,
                        bool until_healthy)
{
    const json_int_t desired = reply_number(condition, "desiredCount");
    json_int_t count = 0;

    foreach_item (task, deploy_tasks(deploy, service))
        count += task_is_running(task) &&
                 (!until_healthy || text_equals(text_at(task, "healthStatus"), "HEALTHY"));
    return condition && count >= desired &&
           (count > 0 || !is_daemon(described_of(deploy, service)));
}

void service_await_start(struct deploy *deploy, const char *service, bool until_healthy)
{
    const char *name = plan_ecs_name(deploy->project, service), *awaited = service;

    for (const uint64_t start_ms = clock_steady_ms(); deploy_pause(deploy, start_ms, awaited);) {
        json_auto_t *conditions = services_read(NULL, deploy->contact, CLUSTER, &name, 1);
        json_t *problems = value_at(conditions, "0.problems");
        const char *failing = text_at(array_find(problems, "kind", "TASKS_FAILING"), "text");

        if (has_started(deploy, service, value_at(conditions, "0"), until_healthy))
            return;
        if (failing)
            project_error(deploy->project, service, "does not start: %s", failing);
        else if (text_at(problems, "0.text"))
            awaited = pool_format(deploy->project, "%s (%s)", service, text_at(problems, "0.text"));
    }
}
