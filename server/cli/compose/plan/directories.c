/*
 * Finds the project's mounted directories that some service can write to. Each is a volume of its
 * own, also inside another one, so that adding or removing a mount renames no data.
 */
#include <sys/stat.h>

#include "base/text.h"
#include "server/cli/compose/plan/translate.h"
#include "server/cli/compose/read/scalars.h"

bool path_is_within(const char *path, const char *dir)
{
    return text_starts_with(path, dir) && strchr("/", path[strlen(dir)]);
}

bool path_is_local(const struct project *project, const char *path)
{
    return path_is_within(path, project->dir) || json_object_get(project->local, path);
}

/* Return the source of a bind mount if it is a local directory, or missing as Docker would create
 * one. */
static const char *local_directory(struct project *project, const json_t *mount)
{
    const char *path = text_equals(text_at(mount, "type"), "bind") && text_at(mount, "source")
                           ? path_clean(project, text_at(mount, "source"))
                           : NULL;
    struct stat status;

    return path && path_is_local(project, path) &&
                   (stat(path, &status) < 0 || S_ISDIR(status.st_mode))
               ? path
               : NULL;
}

const char *plan_path_in_mount(struct project *project, const struct plan_service *service,
                               const json_t *mount, const char *path)
{
    const char *source = text_at(mount, "source"), *own = text_at(mount, "target"), *target;

    if (!text_equals(text_at(mount, "type"), "bind") || !source)
        return NULL;
    source = path_clean(project, source);
    if (!path_is_within(path, source))
        return NULL;
    target = pool_format(project, "%s%s", own, path + strlen(source));
    foreach_item (other, value_at(service->model, "volumes")) {
        const char *inner = text_at(other, "target");

        if (strlen(inner) > strlen(own) && path_is_within(target, inner))
            return NULL;
    }
    return target;
}

/* Add those of the `mounted` directories to which the service can write. */
static void add_written(struct compose_plan *plan, const struct plan_service *service,
                        json_t *mounted)
{
    foreach_item (mount, value_at(service->model, "volumes")) {
        const char *source = mount_index < ITEMS_MAX && !value_at(mount, "read_only")
                                 ? local_directory(plan->project, mount)
                                 : NULL;

        if (!source)
            continue;
        foreach_member (dir, mounted)
            if (path_is_within(dir.key, source) && !json_object_get(plan->written, dir.key) &&
                plan_path_in_mount(plan->project, service, mount, dir.key))
                set_add(plan->written, dir.key);
    }
}

/* Disabled profiles count, so that a reader has the same volume with and without its writer. */
void plan_find_written(struct compose_plan *plan)
{
    struct project *project = plan->project;
    json_t *mounted = pool_pack(project, "{}"), *models = pool_pack(project, "[]");

    foreach_service (service, plan)
        json_array_append(models, service->model);
    json_array_extend(models, project->disabled);
    foreach_item (model, models)
        foreach_item (mount, value_at(model, "volumes"))
            if (mount_index < ITEMS_MAX)
                set_add(mounted, local_directory(project, mount));
    foreach_service (service, plan)
        if (!service->database)
            add_written(plan, service, mounted);
    foreach_item (model, project->disabled)
        if (!json_is_true(value_at(model, DATABASE_KEY)))
            add_written(plan, &(struct plan_service){.model = model}, mounted);
}
