/*
 * Finds the project's mounted directories that some service can write to. Each is a volume of its
 * own, also inside another one, so that adding or removing a mount renames no data.
 */
#include <stdlib.h>
#include <sys/stat.h>

#include "server/base/mem.h"
#include "server/base/text.h"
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

/* Return the source of a bind mount if it is local, or NULL. */
static const char *local_source(struct project *project, const json_t *mount)
{
    const char *path = text_equals(text_at(mount, "type"), "bind") && text_at(mount, "source")
                           ? path_clean(project, text_at(mount, "source"))
                           : NULL;

    return path && path_is_local(project, path) ? path : NULL;
}

/* Docker would create a missing path as a directory. */
static bool is_directory(const char *path)
{
    struct stat status;

    return stat(path, &status) < 0 || S_ISDIR(status.st_mode);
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

/* Add those of the `mounted` paths that the service can write to through a directory: directories
 * to the plan, and the others to `files`. */
static void add_written(struct compose_plan *plan, const struct plan_service *service,
                        json_t *mounted, json_t *files)
{
    foreach_item (mount, value_at(service->model, "volumes")) {
        const char *source = mount_index < ITEMS_MAX && !value_at(mount, "read_only")
                                 ? local_source(plan->project, mount)
                                 : NULL;

        if (!source || !is_directory(source))
            continue;
        foreach_member (path, mounted)
            if (path_is_within(path.key, source) && !json_object_get(plan->written, path.key) &&
                plan_path_in_mount(plan->project, service, mount, path.key))
                set_add(is_directory(path.key) ? plan->written : files, path.key);
    }
}

/* ---- mounts that share their files in Docker, but not here */

/* Resolve the symbolic links in as much of the path as exists. */
static const char *resolve_links(struct project *project, const char *path)
{
    scope(text_free) char *start = mem_string(path), *real = NULL;

    while (!(real = realpath(start, NULL)) && strrchr(start, '/'))
        *strrchr(start, '/') = '\0';
    return real ? pool_format(project, "%s%s", real, path + strlen(start)) : path;
}

/* Return whether `inner` is at a place in `outer` that its name does not show. `resolved` maps both
 * to the results of resolve_links(). */
static bool is_linked_into(const json_t *resolved, const char *inner, const char *outer)
{
    const char *real_inner = json_string_value(json_object_get(resolved, inner)),
               *real_outer = json_string_value(json_object_get(resolved, outer));

    return real_inner && real_outer && path_is_within(real_inner, real_outer) &&
           !(path_is_within(inner, outer) &&
             text_equals(inner + strlen(outer), real_inner + strlen(real_outer)));
}

static void warn_if_separate(struct compose_plan *plan, json_t *mount, const json_t *resolved,
                             const json_t *written_files)
{
    const char *path = local_source(plan->project, mount);

    if (!path)
        return;
    if (json_object_get(written_files, path))
        warn(plan, mount, NULL,
             "%s is copied from this machine, so this mount never shows what a service writes to "
             "it through a directory around it. If that matters, mount its directory instead",
             path);
    foreach_member (dir, plan->written)
        if (is_linked_into(resolved, path, dir.key) || is_linked_into(resolved, dir.key, path)) {
            warn(plan, mount, NULL,
                 "%s and %s share files through a symbolic link, but their mounts do not: what is "
                 "written to one is not in the other. Write both paths without the link",
                 path, dir.key);
            return;
        }
}

/* Disabled profiles count, so that a reader has the same volume with and without its writer. */
void plan_find_written(struct compose_plan *plan)
{
    struct project *project = plan->project;
    json_t *mounted = pool_pack(project, "{}"), *models = pool_pack(project, "[]"),
           *files = pool_pack(project, "{}");

    foreach_service (service, plan)
        json_array_append(models, service->model);
    json_array_extend(models, project->disabled);
    foreach_item (model, models)
        foreach_item (mount, value_at(model, "volumes")) {
            const char *path = mount_index < ITEMS_MAX ? local_source(project, mount) : NULL;

            if (path)
                json_object_set_new(mounted, path,
                                    json_string_nocheck(resolve_links(project, path)));
        }
    foreach_service (service, plan)
        if (!service->database)
            add_written(plan, service, mounted, files);
    foreach_item (model, project->disabled)
        if (!json_is_true(value_at(model, DATABASE_KEY)))
            add_written(plan, &(struct plan_service){.model = model}, mounted, files);
    foreach_service (service, plan)
        foreach_item (mount, value_at(service->model, "volumes"))
            if (mount_index < ITEMS_MAX)
                warn_if_separate(plan, mount, mounted, files);
}
