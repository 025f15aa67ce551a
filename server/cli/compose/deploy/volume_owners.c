/*
 * Finds out whether a volume is somebody else's. Its name does not show that: app_x_data is the
 * volume x_data of the project app, and the volume data of app_x. A volume has no tags, so this
 * reads its last service, and the projects' task definitions, which outlast `down`.
 */
#include "server/base/text.h"
#include "server/cli/compose/deploy/definitions.h"
#include "server/cli/compose/deploy/steps.h"

/* Return whether the project's name and `separator` start the name. */
static bool is_named_after(const char *name, const char *project, char separator)
{
    return text_starts_with(name, project) && name[strlen(project)] == separator;
}

/* Return a project whose task definition mounts the volume, among the families with this prefix.
 * That is either this project, or another one. */
static const char *find_project(struct deploy *deploy, const char *volume, const char *prefix,
                                bool wants_own)
{
    foreach_item (described, definitions_newest(deploy, prefix)) {
        const char *project = tag_value(value_at(described, "tags"), PROJECT_TAG);

        if (project && text_equals(project, deploy->project->name) == wants_own &&
            array_find(value_at(described, "taskDefinition.volumes"), "name", volume))
            return project;
    }
    return NULL;
}

/* Return a copy's last service that is, or is not, named after the project. A DB instance only
 * copies a volume. */
static const char *find_service(const json_t *described, const char *project, bool wants_member)
{
    foreach_item (copy, value_at(described, "copies")) {
        const char *service = text_at(copy, "lastService");

        if (service && is_named_after(service, project, '-') == wants_member &&
            (wants_member || !text_starts_with(service, "rds-")))
            return service;
    }
    return NULL;
}

static bool is_known(struct deploy *deploy, const json_t *described)
{
    return find_service(described, deploy->project->name, true) ||
           find_project(deploy, text_at(described, "name"), plan_ecs_name(deploy->project, ""),
                        true);
}

/* Return another project that has used the volume, and that would give one of its own this name. */
static const char *find_namesake(struct deploy *deploy, const json_t *described)
{
    const char *name = text_at(described, "name");

    for (const char *end = name; (end = strchr(end, '_')); end++) {
        const char *other = pool_format(deploy->project, "%.*s", (int)(end - name), name);

        if (!text_equals(other, deploy->project->name) &&
            (find_service(described, other, true) ||
             text_equals(
                 find_project(deploy, name, pool_format(deploy->project, "%s-", other), false),
                 other)))
            return other;
    }
    return NULL;
}

/* Return "the project X" or "the service X" if the volume may be that one's, or NULL. Whoever else
 * mounts a volume that this project has named and used is only its guest. */
static const char *find_other_owner(struct deploy *deploy, const json_t *described)
{
    struct project *project = deploy->project;
    const char *name = text_at(described, "name");
    const char *service = find_service(described, project->name, false);
    const bool has_own_name =
        is_named_after(name, project->name, '_') || strstr(name, plan_anonymous_mark(project));
    const char *other = find_namesake(deploy, described);

    if (!other && !has_own_name)
        other = find_project(deploy, name, NULL, false);
    if (other)
        return pool_format(project, "the project %s", other);
    if (!service || (has_own_name && is_known(deploy, described)))
        return NULL;
    return pool_format(project, "the service %s", service);
}

void volumes_check_owners(struct deploy *deploy, json_t *volumes)
{
    struct project *project = deploy->project;

    foreach_member (volume, deploy->plan->named_volumes) {
        const json_t *described = array_find(volumes, "name", volume.key);
        const char *key = text_at(volume.value, "key"), *owner;

        if (!described || !key || json_object_get(deploy->plan->external_volumes, volume.key) ||
            !text_equals(volume.key, pool_format(project, "%s_%s", project->name,
                                                 plan_safe_name(project, key))) ||
            is_known(deploy, described))
            continue;
        owner = find_other_owner(deploy, described);
        if (owner)
            project_error(project, pool_format(project, "volumes.%s", key),
                          "the volume %s has the data of %s: give this one another `name`, or "
                          "mount that data with `name: %s` and `external: true`",
                          volume.key, owner, volume.key);
    }
}

void volumes_spare_others(struct deploy *deploy, json_t *names)
{
    foreach_item (described, json_object_size(names) > 0 ? volumes_list(deploy) : NULL) {
        const char *name = text_at(described, "name");
        const char *owner =
            json_object_get(names, name) ? find_other_owner(deploy, described) : NULL;

        if (!owner)
            continue;
        project_warn(deploy->project, NULL,
                     "the volume %s stays, because it may have the data of %s; `cais volumes "
                     "remove %s` deletes it",
                     name, owner, name);
        json_object_del(names, name);
    }
}
