/*
 * Gives each VOLUME of an image a volume that lasts. A worker names the paths before the program
 * first runs (server/model/task/image_volumes.h), and a label of the definition remembers them.
 * Also reports any volume that an update takes from its path, or covers in part.
 */
#include "server/base/text.h"
#include "server/cli/compose/deploy/definitions.h"
#include "server/cli/compose/deploy/steps.h"
#include "server/cli/compose/notes.h"
#include "server/cli/reply.h"
#include "server/model/task/image_volumes.h"

static const char *planned_paths(const struct plan_service *service)
{
    return json_string_value(
        json_object_get(value_at(service->container, "dockerLabels"), KEPT_VOLUMES_LABEL));
}

/* Return the definition that the service runs, or ran before `down`, or NULL. */
static const json_t *earlier_definition(struct deploy *deploy, const struct plan_service *service)
{
    const json_t *described = definition_in_use(deploy, service);

    return described ? described : definition_newest(deploy, service);
}

void kept_volumes_recall(struct deploy *deploy)
{
    foreach_service (service, deploy->plan) {
        const char *paths =
            planned_paths(service)
                ? definition_label(earlier_definition(deploy, service), KEPT_VOLUMES_LABEL)
                : NULL;

        if (paths)
            plan_image_volumes(deploy->plan, service, paths);
    }
}

/* Return whether the path is still an anonymous volume, or a VOLUME without another mount. */
static bool is_unnamed(struct project *project, const struct plan_service *service,
                       const char *path)
{
    const json_t *mount = array_find(value_at(service->model, "volumes"), "target", path);

    if (mount)
        return text_equals(text_at(mount, "type"), "volume") && !text_at(mount, "source");
    return !array_find(value_at(service->container, "linuxParameters.tmpfs"), "containerPath",
                       path) &&
           array_contains(pool_split(project, planned_paths(service), ','),
                          pool_pack(project, "s", path));
}

/* The plan no longer mounts this shared volume at `path`. */
static void report_detached(struct deploy *deploy, const struct plan_service *service,
                            const char *path, const char *volume)
{
    struct project *project = deploy->project;
    const bool exists = array_find(volumes_list(deploy), "name", volume);

    if (planned_paths(service) && reply_number(service->request, "desiredCount") > 1 &&
        strstr(volume, plan_anonymous_mark(project)) && is_unnamed(project, service, path) &&
        (exists || definition_in_use(deploy, service)))
        project_error(project, service->name,
                      "with several replicas, each would get an empty %s in place of the "
                      "volume %s. Keep one replica, mount a named volume there and copy "
                      "the data into it, or accept that with `" STATELESS_KEY ": true`",
                      path, volume);
    else if (exists && !json_object_get(deploy->plan->unused_volumes, volume))
        project_warn(project, service->name,
                     "%s no longer shows the data in the volume %s. That keeps its data, and "
                     "returns if you undo the change",
                     path, volume);
}

static bool is_shared_volume(const json_t *definition, const char *name)
{
    return text_equals(text_at(array_find(value_at(definition, "volumes"), "name", name),
                               "dockerVolumeConfiguration.scope"),
                       "shared");
}

/* Return the container's mount point or tmpfs in which a path lies, or NULL. */
static const json_t *enclosing_mount(struct project *project, const json_t *container,
                                     const char *path)
{
    json_t *mounts = pool_pack(project, "[]");
    const json_t *found = NULL;
    size_t longest = 0;

    json_array_extend(mounts, value_at(container, "mountPoints"));
    json_array_extend(mounts, value_at(container, "linuxParameters.tmpfs"));
    foreach_item (mount, mounts) {
        const char *at = text_at(mount, "containerPath");

        if (at && strlen(at) > longest && text_starts_with(path, at) &&
            strchr("/", path[strlen(at)])) {
            found = mount;
            longest = strlen(at);
        }
    }
    return found;
}

/* Report the new mounts that cover a part of a shared volume. */
static void check_covered(struct deploy *deploy, const struct plan_service *service,
                          const json_t *earlier, json_t *mounts)
{
    struct project *project = deploy->project;

    foreach_item (mount, mounts) {
        const char *path = text_at(mount, "containerPath");
        const json_t *before =
            enclosing_mount(project, value_at(earlier, "containerDefinitions.0"), path);
        const char *volume = text_at(before, "sourceVolume");

        if (volume && !text_equals(text_at(before, "containerPath"), path) &&
            is_shared_volume(earlier, volume) &&
            array_find(value_at(service->container, "mountPoints"), "sourceVolume", volume) &&
            array_find(volumes_list(deploy), "name", volume))
            project_warn(project, service->name,
                         "%s gets a mount of its own, so it no longer shows what the volume %s may "
                         "have there. That volume keeps its data",
                         path, volume);
    }
}

static void check_mounts(struct deploy *deploy, const struct plan_service *service)
{
    const json_t *earlier = value_at(earlier_definition(deploy, service), "taskDefinition");

    foreach_item (point, value_at(earlier, "containerDefinitions.0.mountPoints")) {
        const char *name = text_at(point, "sourceVolume"), *path = text_at(point, "containerPath");
        const json_t *planned =
            array_find(value_at(service->container, "mountPoints"), "containerPath", path);

        if (path && !text_equals(path, ANCHOR_PATH) && is_shared_volume(earlier, name) &&
            !text_equals(text_at(planned, "sourceVolume"), name))
            report_detached(deploy, service, path, name);
    }
    check_covered(deploy, service, earlier, value_at(service->container, "mountPoints"));
    check_covered(deploy, service, earlier, value_at(service->container, "linuxParameters.tmpfs"));
}

void kept_volumes_check(struct deploy *deploy)
{
    foreach_service (service, deploy->plan)
        if (!service->is_one_off && !service->database)
            check_mounts(deploy, service);
}

/* Keep the paths for which the task's containers wait. Return whether any does. */
static bool keep_reported(struct compose_plan *plan, const struct plan_service *owner,
                          const json_t *task)
{
    bool waits = false;

    foreach_service (service, plan) {
        const char *reason = text_at(
            array_find(value_at(task, "containers"), "name", text_at(service->container, "name")),
            "reason");

        if ((service != owner && !plan_is_sidecar_of(service, owner)) || !reason ||
            !text_starts_with(reason, KEPT_VOLUMES_PREFIX))
            continue;
        plan_image_volumes(plan, service, reason + strlen(KEPT_VOLUMES_PREFIX));
        waits = true;
    }
    return waits;
}

bool kept_volumes_discover(struct deploy *deploy, struct plan_service *service,
                           const char *definition)
{
    json_auto_t *listed = NULL, *described = NULL;

    if (planned_paths(service))
        listed = call_send(deploy, ECS "ListTasks", NULL,
                           json_pack("{s:s}", "serviceName", service->ecs_name));
    if (value_at(listed, "taskArns.0"))
        described = call_send(deploy, ECS "DescribeTasks", NULL,
                              json_pack("{s:O}", "tasks", value_at(listed, "taskArns")));
    foreach_item (task, value_at(described, "tasks")) {
        if (text_equals(text_at(task, "taskDefinitionArn"), definition) &&
            keep_reported(deploy->plan, service, task)) {
            kept_volumes_check(deploy);
            notes_print_warnings(deploy->project);
            volumes_place(deploy);
            return true;
        }
    }
    return false;
}

void kept_volumes_renew(struct deploy *deploy)
{
    const char *mark = plan_anonymous_mark(deploy->project);

    foreach_service (service, deploy->plan) {
        const char *holder =
            service->owner ? plan_ecs_name(deploy->project, service->owner) : service->ecs_name;
        json_t *names = pool_pack(deploy->project, "{}");

        if (json_object_size(deploy->options.named) > 0 &&
            !json_object_get(deploy->options.named, service->name))
            continue;
        foreach_member (volume, service->shared_volumes)
            if (strstr(volume.key, mark))
                set_add(names, volume.key);
        if (json_object_size(names) == 0)
            continue;
        if (service->is_daemon) {
            project_warn(deploy->project, service->name, "is global, so it keeps its volumes");
            continue;
        }
        if (json_object_get(deploy->services, holder)) {
            call(deploy, ECS "UpdateService", "{s:s, s:i}", "service", holder, "desiredCount", 0);
            tasks_await_end(deploy, holder);
            services_list(deploy);
        }
        volumes_remove(deploy, names);
    }
    if (!project_failed(deploy->project)) /* Another attempt must not delete the new volumes. */
        deploy->options.renews_volumes = false;
}

void kept_volumes_list(struct deploy *deploy, json_t *names)
{
    const char *mark = plan_anonymous_mark(deploy->project);

    foreach_item (volume, volumes_list(deploy))
        if (strstr(text_at(volume, "name"), mark))
            set_add(names, text_at(volume, "name"));
}
