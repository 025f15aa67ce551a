/*
 * What a Docker container keeps when it is restarted or created again: its host name, its image and
 * its anonymous volumes. Replicas are interchangeable, so only a single task gets a name and
 * volumes that outlast it.
 */
#include <ctype.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/compose/plan/translate.h"
#include "server/cli/compose/read/scalars.h"
#include "server/model/task/docker_labels.h"
#include "server/model/task/image_volumes.h"
#include "server/model/task/volume_name.h"

enum { HOSTNAME_CHARS = 63, MARK_DIGITS = 10, NAME_DIGITS = VOLUME_ANONYMOUS_DIGITS - MARK_DIGITS };

static bool is_stateless(struct compose_plan *plan, const struct plan_service *service)
{
    return take_flag(plan, service->model, STATELESS_KEY) || service->is_job || service->database;
}

static const char *hostname_of(struct project *project, const struct plan_service *service)
{
    scope(text_free) char *name = mem_format("%.*s", HOSTNAME_CHARS, service->name);

    for (char *at = name; *at; at++)
        *at = isalnum((unsigned char)*at) ? (char)tolower((unsigned char)*at) : '-';
    return pool_format(project, "%s", name);
}

void plan_lasting(struct compose_plan *plan, struct plan_service *service)
{
    const bool keeps_volumes = !is_stateless(plan, service) && !service->is_daemon;
    json_t *labels;

    if (service->database)
        return;
    labels = ensure_object(service->container, "dockerLabels");
    if (!service->build)
        set_text(labels, IMAGE_DIGEST_LABEL, IMAGE_DIGEST_FIRST);
    if (!service->is_job && !value_at(service->container, "hostname"))
        set_text(labels, SOLE_HOSTNAME_LABEL, hostname_of(plan->project, service));
    if (keeps_volumes)
        set_text(labels, KEPT_VOLUMES_LABEL, "");
}

/* ---- anonymous volumes */

const char *plan_anonymous_mark(struct project *project)
{
    return pool_format(project, VOLUME_ANONYMOUS_MARK "%s",
                       pool_digest(project, pool_pack(project, "s", project->name), MARK_DIGITS));
}

const char *plan_anonymous_volume(struct compose_plan *plan, const struct plan_service *service,
                                  const char *target)
{
    struct project *project = plan->project;
    const char *path = path_clean(project, target);

    if (is_stateless(plan, service) ||
        json_integer_value(value_at(service->request, "desiredCount")) > 1)
        return NULL;
    return pool_format(
        project, "%.60s%.30s%s%s", service->ecs_name, plan_safe_name(project, path),
        plan_anonymous_mark(project),
        pool_digest(project, pool_pack(project, "[s, s]", service->name, path), NAME_DIGITS));
}

/* ---- an image's VOLUME */

static bool is_mounted(struct project *project, const struct plan_service *service,
                       const char *path)
{
    const char *const lists[][2] = {{"mountPoints", "containerPath"},
                                    {"linuxParameters.tmpfs", "containerPath"},
                                    {"volumes", "target"}};

    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
        foreach_item (mount, value_at(i < 2 ? service->container : service->model, lists[i][0]))
            if (text_equals(path_clean(project, text_at(mount, lists[i][1])),
                            path_clean(project, path)))
                return true;
    return false;
}

static void remove_item(json_t *array, const char *key, const char *text)
{
    foreach_item (item, array)
        if (text_equals(text_at(item, key), text))
            json_array_remove(array, item_index);
}

/* The volumes stay in the cluster, with their data. */
static void remove_image_volumes(struct plan_service *service)
{
    foreach_member (volume, service->image_volumes) {
        remove_item(value_at(service->container, "mountPoints"), "sourceVolume", volume.key);
        remove_item(value_at(service->definition, "volumes"), "name", volume.key);
        json_object_del(service->shared_volumes, volume.key);
        json_object_del(service->volumes, volume.key);
    }
    if (!value_at(service->definition, "volumes.0")) {
        json_object_del(service->definition, "volumes");
        json_object_del(service->container, "mountPoints");
    }
    service->writes_data = false;
    foreach_item (point, value_at(service->container, "mountPoints")) {
        const json_t *volume = array_find(value_at(service->definition, "volumes"), "name",
                                          text_at(point, "sourceVolume"));

        service->writes_data |=
            json_is_false(value_at(point, "readOnly")) &&
            (value_at(volume, "dockerVolumeConfiguration") || value_at(volume, "host"));
    }
}

void plan_image_volumes(struct compose_plan *plan, struct plan_service *service, const char *paths)
{
    struct project *project = plan->project;

    if (json_object_size(service->image_volumes) > 0)
        remove_image_volumes(service);
    service->image_volumes = pool_pack(project, "{}");
    set_text(value_at(service->container, "dockerLabels"), KEPT_VOLUMES_LABEL, paths);
    foreach_item (item, pool_split(project, paths, ',')) {
        const char *path = json_string_value(item);
        const char *name = *path == '/' && !is_mounted(project, service, path)
                               ? plan_anonymous_volume(plan, service, path)
                               : NULL;

        if (!name)
            continue;
        plan_data_volume(plan, service, name, pool_pack(project, "{s:s}", "target", path));
        set_add(service->image_volumes, name);
        note(plan, service->model, NULL,
             "%s, a VOLUME of the image, is kept in the volume %s; with `" STATELESS_KEY
             ": true` it ends with each task, which may then run on any worker",
             path, name);
    }
    plan_hold(plan, service);
    plan_rollout(plan, service);
}
