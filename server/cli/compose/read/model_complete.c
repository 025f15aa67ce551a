#include "server/base/text.h"
#include "server/cli/compose/read/read.h"
#include "server/cli/compose/read/scalars.h"
#include "server/cli/compose/read/variables.h"
#include "storage/files/file.h"

enum { SERVICES_MAX = 200 };

static const char *const sections[] = {"networks", "volumes", "secrets", "configs", NULL};

static void set_default(json_t *object, const char *key, json_t *value)
{
    if (!json_object_get(object, key))
        json_object_set(object, key, value);
}

static void drop_if_empty(json_t *object, const char *key)
{
    if (json_object_size(json_object_get(object, key)) == 0)
        json_object_del(object, key);
}

/* ---- a service's own keys */

void model_inherit_variables(struct project *project, json_t *variables, bool keeps_unset)
{
    foreach_member (variable, variables) {
        const char *value;

        if (!json_is_null(variable.value))
            continue;
        value = variable_get(project, NULL, variable.key);
        set_text(variables, variable.key, value);
        if (!value && !keeps_unset)
            json_object_del(variables, variable.key);
    }
}

static void complete_environment(struct project *project, const char *name, json_t *service)
{
    json_t *environment = ensure_object(service, "environment"), *found;

    model_inherit_variables(project, environment, true);
    found = pool_keep(project, json_copy(environment));
    foreach_item (file, value_at(service, "env_file"))
        if (json_is_true(value_at(file, "required")) || access(text_at(file, "path"), F_OK) == 0)
            variables_read(project, project_origin(project, file, NULL), text_at(file, "path"),
                           text_equals(text_at(file, "format"), "raw"), found);
    foreach_member (variable, found)
        if (!json_object_get(environment, variable.key))
            set_add(ensure_object(project->secret_variables, name), variable.key);
    json_object_update_missing(environment, found);
    json_object_del(service, "env_file");
    drop_if_empty(service, "environment");
}

static void complete_mount(struct project *project, json_t *mount)
{
    set_text(mount, "target", path_clean(project, text_at(mount, "target")));
    if (json_is_true(value_at(mount, "bind.create_host_path")))
        json_object_del(value_at(mount, "bind"), "create_host_path");
    if (text_equals(text_at(mount, "type"), "bind") && !text_at(mount, "source"))
        project_error(project, project_origin(project, mount, NULL), "source is required");
}

static void sort_hosts(struct project *project, json_t *object)
{
    json_t *hosts = pool_pack(project, "{}");

    foreach_item (host, value_at(object, "extra_hosts"))
        set_add(hosts, json_string_value(host));
    if (json_object_size(hosts) > 0)
        json_object_set(object, "extra_hosts", sorted_keys(project, hosts));
}

static void complete_service(struct project *project, json_t *service)
{
    json_t *build = value_at(service, "build"), *deploy = value_at(service, "deploy");

    set_default(service, "command", json_null());
    set_default(service, "entrypoint", json_null());
    if (!value_at(service, "network_mode"))
        set_default(service, "networks", pool_pack(project, "{s:n}", "default"));
    if (text_equals(text_at(service, "pull_policy"), "if_not_present"))
        set_text(service, "pull_policy", "missing");
    sort_hosts(project, service);
    foreach_item (mount, value_at(service, "volumes"))
        complete_mount(project, mount);
    foreach_item (secret, value_at(service, "secrets"))
        set_default(secret, "target",
                    pool_pack(project, "s+", "/run/secrets/", text_at(secret, "source")));
    foreach_member (limit, value_at(service, "ulimits"))
        if (json_is_integer(limit.value) && json_integer_value(limit.value) == 0)
            ensure_object(limit.object, limit.key);

    if (!value_at(build, "dockerfile_inline"))
        set_default(build, "dockerfile", pool_pack(project, "s", "Dockerfile"));
    model_inherit_variables(project, value_at(build, "args"), false);
    drop_if_empty(build, "args");
    sort_hosts(project, build);

    ensure_object(deploy, "resources");
    ensure_object(deploy, "placement");
    set_default(deploy, "replicas", value_at(service, "scale"));
    foreach_item (device, value_at(deploy, "resources.reservations.devices"))
        if (!value_at(device, "device_ids"))
            set_default(device, "count", pool_pack(project, "i", -1));
}

static void check_service(struct project *project, const char *name, const json_t *service)
{
    static const char *const synonyms[][2] = {
        {"scale", "deploy.replicas"},
        {"cpus", "deploy.resources.limits.cpus"},
        {"mem_limit", "deploy.resources.limits.memory"},
        {"mem_reservation", "deploy.resources.reservations.memory"},
    };
    const char *origin = project_origin(project, service, NULL);

    if (!*name || name[strspn(name, SERVICE_NAME_CHARS)])
        project_error(project, origin, "a name must consist of letters, digits and ._-");
    if (!value_at(service, "image") && !value_at(service, "build"))
        project_error(project, origin, "image or build is required");
    if (value_at(service, "network_mode") && value_at(service, "networks"))
        project_error(project, origin, "network_mode and networks exclude each other");
    for (size_t i = 0; i < sizeof synonyms / sizeof *synonyms; i++) {
        const json_t *a = value_at(service, synonyms[i][0]), *b = value_at(service, synonyms[i][1]);

        if (a && b && !json_equal(a, b))
            project_error(project, origin, "%s and %s must be equal", synonyms[i][0],
                          synonyms[i][1]);
    }
}

/* ---- dependencies */

/* `reference` is NAME or NAME:MORE. */
static void imply_dependency(struct project *project, json_t *service, const char *key,
                             const char *reference, json_t *restart)
{
    json_t *dependency = pool_pack(project, "{s:s, s:O*, s:b}", "condition", "service_started",
                                   "restart", restart, "required", true);

    project_set_origin(project, dependency, NULL, project_origin(project, service, key));
    set_default(ensure_object(service, "depends_on"),
                text_at(pool_split(project, reference, ':'), "0"), dependency);
}

static void imply_dependencies(struct project *project, json_t *service)
{
    static const char *const namespaces[] = {"network_mode", "ipc", "pid", NULL};

    foreach_item (link, value_at(service, "links"))
        imply_dependency(project, service, "links", json_string_value(link), json_true());
    for (const char *const *key = namespaces; *key; key++)
        if (text_at(service, *key) && text_starts_with(text_at(service, *key), "service:"))
            imply_dependency(project, service, *key, strchr(text_at(service, *key), ':') + 1,
                             json_true());
    foreach_item (from, value_at(service, "volumes_from"))
        if (!text_starts_with(json_string_value(from), "container:"))
            imply_dependency(project, service, "volumes_from", json_string_value(from), NULL);
}

/* Swarm ignores depends_on, so a stack file may name a service that no longer exists. */
static void drop_stale_dependencies(struct project *project, json_t *service)
{
    json_t *dependencies = value_at(service, "deploy") ? value_at(service, "depends_on") : NULL;

    foreach_member (other, dependencies) {
        if (json_object_get(value_at(project->model, "services"), other.key) ||
            !json_is_true(value_at(other.value, "required")) ||
            !text_equals(text_at(other.value, "condition"), "service_started"))
            continue;
        project_warn(project, project_origin(project, other.value, NULL),
                     "the service %s is not defined, so as in Swarm nothing waits for it",
                     other.key);
        json_object_del(dependencies, other.key);
    }
}

/* `visits` maps a service to false while it is being visited, and then to true. */
static void check_dependencies(struct project *project, const char *name, json_t *visits)
{
    const json_t *services = value_at(project->model, "services");

    if (json_object_get(visits, name))
        return;
    json_object_set(visits, name, json_false());
    foreach_member (other, value_at(json_object_get(services, name), "depends_on")) {
        const char *origin = project_origin(project, other.value, NULL);

        if (json_is_false(json_object_get(visits, other.key)))
            project_error(project, origin, "%s and %s depend on each other", name, other.key);
        else if (json_object_get(services, other.key))
            check_dependencies(project, other.key, visits);
        else if (json_is_true(value_at(other.value, "required")))
            project_error(project, origin,
                          "the service %s is not defined, or its profile is not enabled",
                          other.key);
    }
    set_add(visits, name);
}

/* ---- networks, volumes, secrets and configs */

static void use(struct project *project, const char *origin, const char *section, const char *name,
                json_t *used)
{
    json_t *resource = json_object_get(value_at(project->model, section), name);

    if (!resource) {
        project_error(project, origin, "%s must be defined in the top-level key %s", name, section);
        return;
    }
    if (value_at(resource, "external")) {
        set_default(resource, "name", value_at(resource, "external.name"));
        set_default(resource, "name", pool_pack(project, "s", name));
        set_add(resource, "external");
    }
    set_default(resource, "name", pool_pack(project, "s++", project->name, "_", name));
    if (strcmp(section, "networks") == 0)
        ensure_object(resource, "ipam");
    json_object_set(used, name, resource);
}

static void complete_section(struct project *project, const char *section)
{
    json_t *used = pool_pack(project, "{}");

    foreach_member (service, value_at(project->model, "services")) {
        json_t *references = value_at(service.value, section);

        foreach_member (network, references)
            use(project, project_origin(project, references, network.key), section, network.key,
                used);
        foreach_item (item, references)
            if (text_at(item, "source") &&
                (!text_at(item, "type") || text_equals(text_at(item, "type"), "volume")))
                use(project, project_origin(project, item, NULL), section, text_at(item, "source"),
                    used);
        foreach_item (item, value_at(value_at(service.value, "build"), section))
            use(project, project_origin(project, item, NULL), section, text_at(item, "source"),
                used);
    }
    json_object_set(project->model, section, used);
    drop_if_empty(project->model, section);
}

void model_use_volume(struct project *project, const char *name)
{
    json_t *volumes = ensure_object(project->model, "volumes");

    set_default(volumes, name, json_object_get(project->declared_volumes, name));
    set_default(volumes, name, pool_pack(project, "{s:s}", "name", name));
    use(project, NULL, "volumes", name, volumes);
}

static bool is_enabled(const json_t *service, json_t *profiles)
{
    json_t *own = value_at(service, "profiles");

    foreach_item (profile, profiles)
        if (text_equals(json_string_value(profile), "*") || array_contains(own, profile))
            return true;
    return !own;
}

/* Such a service is not checked, but its mounts decide which directories are volumes. */
static void keep_disabled(struct project *project, json_t *service)
{
    foreach_item (mount, value_at(service, "volumes")) {
        if (!text_at(mount, "target"))
            return;
        set_text(mount, "target", path_clean(project, text_at(mount, "target")));
    }
    json_array_append(project->disabled, service);
}

void model_complete(struct project *project, json_t *profiles)
{
    json_t *services = ensure_object(project->model, "services"),
           *visits = pool_pack(project, "{}");

    set_text(project->model, "name", project->name);
    json_object_del(project->model, "version");
    ensure_object(ensure_object(project->model, "networks"), "default");
    if (json_object_size(services) > SERVICES_MAX)
        project_error(project, project_origin(project, services, NULL),
                      "a project may have %d services", SERVICES_MAX);
    if (project_failed(project))
        return;
    foreach_member (service, services)
        drop_stale_dependencies(project, service.value);
    project->disabled = pool_pack(project, "[]");
    foreach_member (service, services) {
        if (!is_enabled(service.value, profiles)) {
            keep_disabled(project, service.value);
            json_object_del(services, service.key);
            continue;
        }
        check_service(project, service.key, service.value);
        complete_environment(project, service.key, service.value);
        complete_service(project, service.value);
        imply_dependencies(project, service.value);
    }
    foreach_member (service, services)
        check_dependencies(project, service.key, visits);
    project->declared_volumes = pool_keep(project, json_copy(value_at(project->model, "volumes")));
    for (const char *const *section = sections; *section; section++)
        complete_section(project, *section);
}
