/*
 * Volumes, bind mounts and tmpfs.
 *
 * A shared volume holds its services on one worker. Where that is not enough, as for host paths,
 * the services also mount the project's *anchor*, an empty shared volume.
 */
#include <errno.h>
#include <sys/stat.h>

#include "server/base/text.h"
#include "server/cli/compose/plan/translate.h"
#include "server/cli/compose/read/scalars.h"
#include "server/model/task/service_tags.h"
#include "server/model/task/volume.h"
#include "server/model/task/volume_name.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum { DEFAULT_TMPFS_MIB = 1024 };

static void add_mount(struct plan_service *service, json_t *volume, const json_t *mount)
{
    const char *name = text_at(volume, "name");

    if (!array_find(value_at(service->definition, "volumes"), "name", name))
        append_packed(service->definition, "volumes", "O", volume);
    append_packed(service->container, "mountPoints", "{s:s, s:s, s:b}", "sourceVolume", name,
                  "containerPath", text_at(mount, "target"), "readOnly",
                  value_at(mount, "read_only") != NULL);
}

/* Create a volume whose name matters only within the task. */
static json_t *task_volume(struct compose_plan *plan, const struct plan_service *service)
{
    return pool_pack(
        plan->project, "{s:o}", "name",
        json_sprintf("mount-%zu", json_array_size(value_at(service->container, "mountPoints"))));
}

static void add_shared(struct compose_plan *plan, struct plan_service *service, const char *name,
                       const json_t *mount)
{
    const json_t *record = json_object_get(plan->named_volumes, name);
    const char *size = text_at(record, "size");
    json_t *labels =
        value_at(record, "isCache") ? json_pack("{s:s}", VOLUME_STANDBY_LABEL, "off") : NULL;

    add_mount(service,
              pool_pack(plan->project, "{s:s, s:{s:s, s:b, s:o*, s:o*}}", "name", name,
                        "dockerVolumeConfiguration", "scope", "shared", "autoprovision", true,
                        "driverOpts", size ? json_pack("{s:s}", VOLUME_SIZE_OPTION, size) : NULL,
                        "labels", labels),
              mount);
    service->writes_data |= !value_at(mount, "read_only");
    if (!json_object_get(plan->external_volumes, name))
        set_add(plan->volumes, name);
    if (!json_is_true(json_object_get(service->shared_volumes, name)))
        json_object_set(service->shared_volumes, name, json_boolean(!value_at(mount, "read_only")));
    if (!service->is_daemon &&
        !json_is_true(value_at(json_object_get(plan->named_volumes, name), "inPool")))
        set_add(service->volumes, name);
}

static bool is_on_each_worker(const struct compose_plan *plan, const char *source)
{
    foreach_service (service, plan)
        if (text_equals(text_at(service->model, "deploy.mode"), "global") &&
            array_find(value_at(service->model, "volumes"), "source", source))
            return true;
    return false;
}

static void plan_size(struct compose_plan *plan, json_t *volume, json_t *record)
{
    const char *size = take_text(plan, volume, SIZE_KEY);

    if (!size)
        return;
    if (volume_parse_size(size) == 0)
        refuse(plan, volume, SIZE_KEY, "must be a size from " VOLUME_SIZE_RANGE);
    else if (json_is_true(value_at(record, "inPool")))
        refuse(plan, volume, SIZE_KEY,
               "the pool cannot enforce a size: remove this key, or give the volume `" POOL_KEY
               ": false`");
    set_text(record, "size", size);
    set_text(record, "sizeOrigin", origin_at(plan, volume, SIZE_KEY));
}

/* Add a volume that holds data. `volume` is its definition, or NULL for one that replaces a path.
 * The project's POOL_KEY does not apply to that of a global service or a DB instance, or to
 * somebody else's. */
static void add_data(struct compose_plan *plan, struct plan_service *service, const char *name,
                     json_t *volume, json_t *mount)
{
    const char *source = text_at(mount, "source");
    const bool stays = service->database || service->is_daemon || is_on_each_worker(plan, source) ||
                       value_at(volume, "external");
    json_t *owner = stays || value_at(volume, POOL_KEY) ? volume : plan->project->model;
    json_t *in_pool = take(plan, owner, POOL_KEY),
           *record = ensure_object(plan->named_volumes, name);

    if (volume)
        set_text(record, "key", source);
    if (in_pool) {
        json_object_set(record, "inPool", in_pool);
        set_text(record, "origin", origin_at(plan, owner, POOL_KEY));
    }
    if (json_is_true(take(plan, volume, CACHE_KEY)))
        set_add(record, "isCache");
    plan_size(plan, volume, record);
    add_shared(plan, service, name, mount);
}

void plan_data_volume(struct compose_plan *plan, struct plan_service *service, const char *name,
                      json_t *mount)
{
    add_data(plan, service, name, NULL, mount);
}

static void add_host_path(struct compose_plan *plan, struct plan_service *service, const char *path,
                          json_t *mount)
{
    json_t *volume = task_volume(plan, service);

    set_text(ensure_object(volume, "host"), "sourcePath", path_clean(plan->project, path));
    add_mount(service, volume, mount);
    service->writes_data |= !value_at(mount, "read_only");
    if (!plan->is_lab)
        warn(plan, mount, NULL, "%s is a path on the worker, not on this machine", path);
}

static void add_tmpfs(struct compose_plan *plan, struct plan_service *service, json_t *mount,
                      const char *target, json_t *size_mib, json_t *options)
{
    if (!size_mib)
        warn(plan, mount, NULL, "%s may hold %d MiB, unless you give a size", target,
             DEFAULT_TMPFS_MIB);
    append_packed(ensure_object(service->container, "linuxParameters"), "tmpfs", "{s:s, s:I, s:O}",
                  "containerPath", target, "size",
                  size_mib ? json_integer_value(size_mib) : DEFAULT_TMPFS_MIB, "mountOptions",
                  options);
}

/* ---- bind mounts */

/* Return whether the path is missing, or is a directory with at most placeholders for git. */
static bool has_no_content(const char *path)
{
    static const char *const placeholders[] = {".gitkeep", ".gitignore", ".keep", NULL};
    scope(directory_close) DIR *dir = NULL;
    int r = directory_open(path, &dir);

    for (const char *name; (name = directory_read(dir, &r));)
        if (!text_in_list(name, placeholders))
            return false;
    return r == 0;
}

/* The name depends only on the way from the project's directory, so that the project can move. */
static const char *volume_for_path(struct project *project, const char *path)
{
    const char *dir = project->dir, *up = "";

    while (*dir && !path_is_within(path, dir)) {
        dir = pool_format(project, "%.*s", (int)(strrchr(dir, '/') - dir), dir);
        up = pool_format(project, "%s/..", up);
    }
    path += strlen(dir);
    return pool_format(project, "%s%.60s-%s", project->name, plan_safe_name(project, path),
                       pool_digest(project, pool_pack(project, "s+", up, path), 6));
}

/* Two volumes cannot stand for a directory and one inside it. */
static void check_overlap(struct compose_plan *plan, const char *path, json_t *mount)
{
    foreach_member (other, plan->project->local)
        if (strcmp(other.key, path) != 0 && path_is_within(other.key, path) &&
            has_no_content(other.key))
            refuse(plan, mount, NULL, "%s and %s would be separate volumes: mount only one of them",
                   path, other.key);
}

/* Return whether any service may write to this path or below it. */
static bool is_written(const struct compose_plan *plan, const char *path)
{
    foreach_member (dir, plan->written) /* This includes disabled profiles. */
        if (path_is_within(dir.key, path))
            return true;
    foreach_service (service, plan)
        foreach_item (mount, value_at(service->model, "volumes"))
            if (text_at(mount, "source") && !value_at(mount, "read_only") &&
                path_is_within(text_at(mount, "source"), path))
                return true;
    return false;
}

static void add_empty_directory(struct compose_plan *plan, struct plan_service *service,
                                const char *path, json_t *mount)
{
    warn(plan, mount, NULL, "%s is missing or empty, so an empty directory is mounted", path);
    add_tmpfs(plan, service, mount, text_at(mount, "target"), pool_pack(plan->project, "i", 1),
              pool_pack(plan->project, "[s]", "ro"));
}

/* Docker would create a directory, which usually is for data. */
static void plan_empty_bind(struct compose_plan *plan, struct plan_service *service,
                            const char *path, json_t *mount)
{
    const char *volume = volume_for_path(plan->project, path);

    if (value_at(mount, "read_only") && !is_written(plan, path)) {
        add_empty_directory(plan, service, path, mount);
        return;
    }
    note(plan, mount, NULL,
         "%s is missing or empty, so the volume %s is mounted instead, with the owner and files "
         "that the image has there",
         path, volume);
    check_overlap(plan, path, mount);
    add_data(plan, service, volume, NULL, mount);
}

/* A DB instance mounts files only while it is created, so decide by what the directory holds. */
static void plan_database_bind(struct compose_plan *plan, struct plan_service *service,
                               const char *path, json_t *mount)
{
    const char *volume = volume_for_path(plan->project, path);

    if (has_no_content(path)) {
        plan_empty_bind(plan, service, path, mount);
        return;
    }
    if (!value_at(mount, "read_only") &&
        !path_is_within(text_at(mount, "target"), POSTGRES_SCRIPTS))
        set_text(plan->hidden_volumes, volume, origin_at(plan, mount, NULL));
    plan_travelling_mount(plan, service, mount);
}

/* Return the volume of the nearest directory around this one, or NULL. */
static const char *outer_volume(const struct compose_plan *plan, const char *path)
{
    const char *nearest = "";

    foreach_member (dir, plan->written)
        if (strcmp(dir.key, path) != 0 && path_is_within(path, dir.key) &&
            strlen(dir.key) > strlen(nearest))
            nearest = dir.key;
    return *nearest ? volume_for_path(plan->project, nearest) : NULL;
}

static void explain_volume(struct compose_plan *plan, const struct plan_service *service,
                           const char *path, const char *volume, json_t *mount)
{
    const bool is_held = json_object_get(service->volumes, volume);
    const bool has_several = json_integer_value(value_at(service->request, "desiredCount")) > 1;

    if (access(path, F_OK) < 0)
        note(plan, mount, NULL,
             "%s is missing, so the volume %s is mounted instead, with the owner and files that "
             "the image has there",
             path, volume);
    else if (has_no_content(path))
        note(plan, mount, NULL, "the volume %s is mounted in place of %s", volume, path);
    else
        warn(plan, mount, NULL,
             "%s is writable, so it becomes the volume %s, which is filled from it only once. "
             "Later changes there are not deployed%s. If it holds only code or settings, %s",
             path, volume,
             !is_held      ? ""
             : has_several ? ", and ALL REPLICAS run on the volume's worker and go down with it"
                           : ", and the service runs only on the volume's worker",
             value_at(mount, "read_only") ? "add :ro to every mount that contains it" : "add :ro");
}

static void add_seeded(struct compose_plan *plan, struct plan_service *service, const char *path,
                       json_t *mount)
{
    const char *volume = volume_for_path(plan->project, path);
    json_t *copy;

    add_data(plan, service, volume, NULL, mount);
    copy = plan_copy(plan, service, mount, "seed,");
    set_text(copy, "volume", volume);
    set_text(copy, "outerVolume", outer_volume(plan, path));
    json_object_set(copy, "writes", json_boolean(!value_at(mount, "read_only")));
}

/* Mount the volumes of the directories inside a mounted one. */
static void add_inner_volumes(struct compose_plan *plan, struct plan_service *service,
                              const char *path, json_t *mount)
{
    struct project *project = plan->project;

    foreach_item (key, sorted_keys(project, plan->written)) {
        const char *dir = json_string_value(key);
        const char *target = strcmp(dir, path) != 0 && path_is_within(dir, path)
                                 ? plan_path_in_mount(project, service, mount, dir)
                                 : NULL;
        json_t *inner;

        if (!target || json_array_size(service->copies) > ITEMS_MAX)
            continue;
        inner = pool_pack(project, "{s:s, s:s, s:O*}", "source", dir, "target", target, "read_only",
                          value_at(mount, "read_only"));
        project_set_origin(project, inner, NULL, origin_at(plan, mount, NULL));
        add_seeded(plan, service, dir, inner);
    }
}

static void plan_local_bind(struct compose_plan *plan, struct plan_service *service,
                            const char *path, json_t *mount)
{
    if (json_object_get(plan->written, path)) {
        add_seeded(plan, service, path, mount);
        explain_volume(plan, service, path, volume_for_path(plan->project, path), mount);
    } else if (access(path, F_OK) == 0 || errno != ENOENT) {
        plan_travelling_mount(plan, service, mount);
    } else if (is_written(plan, path)) { /* It needs mount points for volumes. */
        add_mount(service, task_volume(plan, service), mount);
    } else {
        add_empty_directory(plan, service, path, mount);
    }
    if (!json_object_get(plan->written, path))
        set_text(plan->unused_volumes, volume_for_path(plan->project, path),
                 origin_at(plan, mount, NULL));
    add_inner_volumes(plan, service, path, mount);
}

/* The files of this machine's time zone are copied, so that no worker has to allow them, and all
 * replicas agree. */
static void plan_time_zone(struct compose_plan *plan, struct plan_service *service,
                           const char *path, json_t *mount)
{
    struct stat status;

    if (stat(path, &status) < 0 || !S_ISREG(status.st_mode)) {
        note(plan, mount, NULL, "this machine has no file %s, so the image keeps its own", path);
        return;
    }
    note(plan, mount, NULL, "%s is copied from this machine, not from the worker", path);
    plan_copy(plan, service, mount, value_at(mount, "read_only") ? "" : "writable,");
}

static void plan_bind(struct compose_plan *plan, struct plan_service *service, json_t *mount)
{
    static const char *const time_zone_files[] = {"/etc/localtime", "/etc/timezone", NULL};
    struct project *project = plan->project;
    const char *path = path_clean(project, take_text(plan, mount, "source"));
    const bool must_exist = json_is_false(take(plan, mount, "bind.create_host_path"));

    if (text_equals(text_at(mount, "bind.propagation"), "rprivate"))
        take(plan, mount, "bind.propagation");
    if (text_ends_with(path, "/docker.sock")) {
        refuse(plan, mount, NULL,
               "%s needs Docker's API, which workers do not have: remove the service, or only "
               "this mount if the service works without it",
               service->name);
    } else if (!service->database && text_in_list(path, time_zone_files)) {
        plan_time_zone(plan, service, path, mount);
    } else if (!path_is_local(project, path)) {
        take_with_note(plan, mount, "bind.create_host_path",
                       "the worker creates a missing directory");
        add_host_path(plan, service, path, mount);
    } else if (must_exist && access(path, F_OK) < 0) {
        refuse(plan, mount, NULL, "%s must be a readable file or directory", path);
    } else {
        (service->database ? plan_database_bind : plan_local_bind)(plan, service, path, mount);
        set_add(plan->volumes, volume_for_path(project, path)); /* It may have been one before. */
    }
}

/* ---- volumes and tmpfs */

static void plan_anonymous(struct compose_plan *plan, struct plan_service *service, json_t *mount)
{
    const char *target = text_at(mount, "target");
    const char *name = plan_anonymous_volume(plan, service, target);

    if (name) {
        add_data(plan, service, name, NULL, mount);
        return;
    }
    if (!service->is_job && !json_is_true(value_at(service->model, STATELESS_KEY)))
        warn(plan, mount, NULL, "%s has no name, so its data ends with each task", target);
    set_add(service->scratch_paths, target);
    add_mount(service, task_volume(plan, service), mount);
}

static void plan_volume(struct compose_plan *plan, struct plan_service *service, json_t *mount)
{
    json_t *volume = plan_definition(plan, "volumes", take_text(plan, mount, "source"));
    json_t *options = take(plan, volume, "driver_opts");
    const char *driver = take_text(plan, volume, "driver"),
               *device = take_text(plan, options, "device");
    const char *name =
        volume ? plan_safe_name(plan->project, take_text(plan, volume, "name")) : NULL;
    const bool is_plugin = driver && strcmp(driver, "local") != 0;

    take_with_warning(plan, mount, "volume.nocopy", "a new volume is filled from the image");
    take_with_note(plan, volume, "labels", "these labels are not stored");
    if (take_flag(plan, volume, "external"))
        set_text(plan->external_volumes, name, origin_at(plan, volume, NULL));
    if (!volume) {
        plan_anonymous(plan, service, mount);
    } else if (is_plugin && json_object_size(options) == 1 && take(plan, options, "size")) {
        /* Such a plugin only creates a disk. Other options may name data that exists. */
        warn(plan, volume, "driver",
             "%s is not used, nor any data that it has: %s is created on one worker, stays there, "
             "and has no size limit",
             driver, name);
        add_data(plan, service, name, volume, mount);
    } else if (is_plugin) {
        take_all(plan, options, NULL);
        refuse(plan, volume, "driver", "Cais has no volume plugins: use local");
    } else if (!options) {
        add_data(plan, service, name, volume, mount);
    } else if (text_equals(take_text(plan, options, "o"), "bind") && device && *device == '/') {
        take(plan, options, "type"); /* mount(2) ignores it for a bind mount. */
        add_host_path(plan, service, device, mount);
    } else {
        take_all(plan, options, NULL);
        refuse(plan, volume, "driver_opts",
               "only `o: bind` with an absolute device is supported: mount "
               "the file system on the workers, and bind it");
    }
}

/* `item` is PATH[:OPTION,...]. */
static void plan_short_tmpfs(struct compose_plan *plan, struct plan_service *service, json_t *item)
{
    struct project *project = plan->project;
    const char *text = json_string_value(item), *colon = strchrnul(text, ':');
    json_t *options = pool_pack(project, "[]"), *sized = pool_pack(project, "{}");

    foreach_item (option, *colon ? pool_split(project, colon + 1, ',') : NULL) {
        if (text_starts_with(json_string_value(option), "size="))
            json_object_set(sized, "size",
                            parse_bytes(project, origin_at(plan, item, NULL),
                                        json_string_value(option) + strlen("size=")));
        else
            json_array_append(options, option);
    }
    add_tmpfs(plan, service, item, pool_format(project, "%.*s", (int)(colon - text), text),
              take_mib(plan, sized, "size"), options);
}

static void plan_subpath(struct compose_plan *plan, struct plan_service *service, json_t *mount)
{
    struct project *project = plan->project;
    const char *subpath = take_text(plan, mount, "volume.subpath");
    const char *name = text_at(array_find(value_at(service->container, "mountPoints"),
                                          "containerPath", text_at(mount, "target")),
                               "sourceVolume");

    if (!subpath || !*subpath)
        return;
    if (*subpath == '/' || strstr(pool_format(project, "/%s/", subpath), "/../"))
        refuse(plan, mount, "volume.subpath", "must be a relative path without ..");
    else if (service->database)
        refuse(plan, mount, "volume.subpath", "is not supported with " DATABASE_KEY);
    else if (json_is_true(value_at(json_object_get(plan->named_volumes, name), "inPool")))
        refuse(plan, mount, "volume.subpath",
               "is not supported in the pool: give the volume `" POOL_KEY ": false`");
    set_text(ensure_object(service->container, "dockerLabels"),
             pool_format(project, SUBPATH_LABEL "%s", text_at(mount, "target")),
             path_clean(project, pool_format(project, "/%s", subpath)) + 1);
}

static void plan_mount(struct compose_plan *plan, struct plan_service *service, json_t *mount)
{
    const char *type = take_text(plan, mount, "type"), *target = take_text(plan, mount, "target");
    const bool is_read_only = take_flag(plan, mount, "read_only");

    take_with_note(plan, mount, "consistency", "has no effect, as in Docker on Linux");
    take_with_note(plan, mount, "bind.selinux",
                   "containers have no SELinux labels, so nothing is relabelled");
    if (strcmp(type, "bind") == 0) {
        plan_bind(plan, service, mount);
    } else if (strcmp(type, "volume") == 0) {
        plan_volume(plan, service, mount);
        plan_subpath(plan, service, mount);
    } else if (strcmp(type, "tmpfs") == 0) {
        const json_t *mode = take(plan, mount, "tmpfs.mode");

        add_tmpfs(
            plan, service, mount, target, take_mib(plan, mount, "tmpfs.size"),
            pool_pack(plan->project, "[s*, o*]", is_read_only ? "ro" : NULL,
                      mode ? json_sprintf("mode=%o", (unsigned)json_integer_value(mode)) : NULL));
    } else {
        refuse(plan, take_all(plan, mount, NULL), "type", "must be volume, bind or tmpfs");
    }
}

void plan_mounts(struct compose_plan *plan, struct plan_service *service)
{
    foreach_item (item, take(plan, service->model, "tmpfs"))
        plan_short_tmpfs(plan, service, item);
    plan_validate(plan, service, "tmpfs");
    if (take(plan, service->model, "volumes_from"))
        refuse(plan, service->model, "volumes_from",
               "is not supported: list the named volumes in both services");
    if (json_array_size(value_at(service->model, "volumes")) > ITEMS_MAX)
        refuse(plan, take_all(plan, service->model, NULL), "volumes", "may have %d items",
               ITEMS_MAX);
    else
        foreach_item (mount, take(plan, service->model, "volumes"))
            plan_mount(plan, service, mount);
}

void plan_late_mount(struct compose_plan *plan, struct plan_service *service, json_t *mount)
{
    const char *target = text_at(mount, "target");

    if (array_find(value_at(service->model, "volumes"), "target", target))
        refuse(plan, mount, NULL, "%s already has a mount at %s", service->name, target);
    else if (text_equals(text_at(mount, "type"), "bind") && !value_at(mount, "read_only") &&
             path_is_local(plan->project, text_at(mount, "source")))
        refuse(plan, mount, NULL,
               "what the command writes to %s would not reach this machine: add :ro, and get its "
               "results through standard output or a named volume",
               target);
    append_packed(service->model, "volumes", "O", mount);
    take(plan, service->model, "volumes");
    plan_mount(plan, service, mount);
}

/* ---- the anchor */

/* Return the host path of a mount point, or NULL. */
static const char *host_path_of(const struct plan_service *service, const json_t *point)
{
    return text_at(array_find(value_at(service->definition, "volumes"), "name",
                              text_at(point, "sourceVolume")),
                   "host.sourcePath");
}

static bool uses_any_path(const struct plan_service *service, json_t *paths)
{
    foreach_item (volume, value_at(service->definition, "volumes")) {
        const char *own = text_at(volume, "host.sourcePath");

        foreach_member (path, own ? paths : NULL)
            if (path_is_within(own, path.key) || path_is_within(path.key, own))
                return true;
    }
    return false;
}

static bool share_volume(const struct plan_service *a, const struct plan_service *b)
{
    foreach_member (volume, a->volumes)
        if (json_object_get(b->volumes, volume.key))
            return true;
    return false;
}

/* Return whether two others could create this service's volumes on different workers. */
static bool links_others(const struct compose_plan *plan, const struct plan_service *service)
{
    foreach_service (a, plan)
        if (share_volume(a, service))
            foreach_service (b, plan)
                if (share_volume(b, service) && !share_volume(a, b))
                    return true;
    return false;
}

static void add_anchor(struct compose_plan *plan, struct plan_service *service, const char *anchor)
{
    if (service->is_daemon || json_object_get(service->volumes, anchor))
        return;
    add_shared(plan, service, anchor,
               pool_pack(plan->project, "{s:s, s:b}", "target", ANCHOR_PATH, "read_only", true));
    foreach_service (other, plan)
        if (share_volume(service, other))
            add_anchor(plan, other, anchor);
}

/* Return the service whose task runs this one. */
static const struct plan_service *holder_of(const struct compose_plan *plan,
                                            const struct plan_service *service)
{
    return service->owner ? plan_find(plan, service->owner) : service;
}

/* Jobs and global services always share, so nobody has to do that for their sake. */
static bool has_other_writer(const struct compose_plan *plan, const struct plan_service *holder,
                             const char *volume)
{
    foreach_service (other, plan)
        if (holder_of(plan, other) != holder && !other->is_job && !other->is_daemon &&
            json_is_true(json_object_get(other->shared_volumes, volume)))
            return true;
    return json_object_get(plan->external_volumes, volume);
}

/* Return whether the file lets another task write to a volume beside this service's. */
static bool asks_to_share(const struct compose_plan *plan, const struct plan_service *service)
{
    const struct plan_service *holder = holder_of(plan, service);
    const bool has_several =
        json_integer_value(value_at(holder->request, "desiredCount")) > 1 ||
        text_equals(text_at(holder->model, "deploy.update_config.order"), "start-first");

    foreach_member (volume, service->shared_volumes)
        if (json_is_true(volume.value) &&
            (has_several || has_other_writer(plan, holder, volume.key)))
            return true;
    return false;
}

void plan_hold(const struct compose_plan *plan, struct plan_service *service)
{
    json_t *request = holder_of(plan, service)->request;

    if (json_object_size(service->shared_volumes) == 0 ||
        (service->is_daemon && !service->writes_data))
        return;
    if (!array_find(value_at(request, "tags"), "key", VOLUMES_TAG))
        append_packed(request, "tags", "{s:s, s:s}", "key", VOLUMES_TAG, "value",
                      service->is_daemon ? "any" : "hold");
    if (!service->is_daemon && asks_to_share(plan, service))
        set_text(array_find(value_at(request, "tags"), "key", VOLUMES_TAG), "value", "share");
}

void plan_anchor(struct compose_plan *plan)
{
    const char *anchor = pool_format(plan->project, "%s" VOLUME_ANCHOR_SUFFIX, plan->project->name);
    json_t *written = pool_pack(plan->project, "{}");

    foreach_service (service, plan)
        foreach_item (point, value_at(service->container, "mountPoints"))
            if (json_is_false(value_at(point, "readOnly")))
                set_add(written, host_path_of(service, point));
    foreach_service (service, plan)
        if (uses_any_path(service, written) || links_others(plan, service))
            add_anchor(plan, service, anchor);
    foreach_service (service, plan)
        plan_hold(plan, service);
}
