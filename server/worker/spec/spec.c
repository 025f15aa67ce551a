#include "server/worker/spec/spec.h"

#include <grp.h>
#include <pwd.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "proto/codec/message.h"
#include "proto/limits/ecs.h"
#include "proto/supervise.pb-c.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/model/arn/arn.h"
#include "server/model/efs/efs_volume.h"
#include "server/model/logs/firelens.h"
#include "server/model/task/docker_labels.h"
#include "server/model/task/task_definition.h"
#include "server/model/task/task_requires.h"
#include "server/worker/firelens/router_config.h"
#include "server/worker/network/connect/connect_config.h"
#include "server/worker/network/manager_ports.h"
#include "server/worker/spec/secrets.h"
#include "server/worker/spec/spec_environment.h"
#include "server/worker/spec/spec_health.h"
#include "server/worker/spec/spec_order.h"
#include "server/worker/spec/spec_ulimits.h"
#include "server/worker/volumes/pool_volume.h"

enum {
    STOP_TIMEOUT_S = 30, /* ECS's default. */
    STOP_TIMEOUT_MAX_S = 24 * 60 * 60,
    WEIGHT_MIN = 2, /* As in the ECS agent. The kernel's default is a whole core's weight. */
    LOOKUP_BYTES = 4096,
};

static const uint64_t mib = 1024 * 1024;

uint32_t spec_stop_timeout_ms(const Ecs__ContainerDefinition *definition)
{
    int32_t timeout_s = definition->has_stop_timeout ? definition->stop_timeout : STOP_TIMEOUT_S;

    return timeout_s < 0                    ? STOP_TIMEOUT_S * 1000
           : timeout_s > STOP_TIMEOUT_MAX_S ? STOP_TIMEOUT_MAX_S * 1000
                                            : (uint32_t)timeout_s * 1000;
}

/* ---- container settings with overrides applied */

static const Ecs__ContainerOverride *find_override(const struct spec_source *spec_source,
                                                   const char *name)
{
    const Ecs__TaskOverride *all = spec_source->assignment->overrides;

    for (size_t i = 0; all && name && i < all->n_container_overrides; i++)
        if (all->container_overrides[i]->name && !strcmp(all->container_overrides[i]->name, name))
            return all->container_overrides[i];
    return NULL;
}

static int32_t cpu_of(const struct spec_source *spec_source,
                      const Ecs__ContainerDefinition *definition)
{
    const Ecs__ContainerOverride *override = find_override(spec_source, definition->name);

    return override && override->has_cpu ? override->cpu
           : definition->has_cpu         ? definition->cpu
                                         : 0;
}

static int32_t memory_of(const struct spec_source *spec_source,
                         const Ecs__ContainerDefinition *definition)
{
    const Ecs__ContainerOverride *override = find_override(spec_source, definition->name);

    return override && override->has_memory ? override->memory
           : definition->has_memory         ? definition->memory
                                            : 0;
}

static uint64_t task_memory_bytes(const struct spec_source *spec_source)
{
    const Ecs__TaskOverride *override = spec_source->assignment->overrides;
    const char *text =
        override && override->memory ? override->memory : spec_source->definition->memory;
    uint32_t size;

    return text && task_memory_parse(text, &size) == 0 ? size * mib : 0;
}

void spec_limits(const struct spec_source *spec_source, struct cgroup_limits *out)
{
    const Ecs__RegisterTaskDefinitionRequest *definition = spec_source->definition;
    const Ecs__TaskOverride *override = spec_source->assignment->overrides;
    const char *cpu = override && override->cpu ? override->cpu : definition->cpu;
    bool all_limited = true;
    uint64_t sum = 0;

    *out = (struct cgroup_limits){0};
    for (size_t i = 0; i < definition->n_container_definitions; i++) {
        const Ecs__ContainerDefinition *container = definition->container_definitions[i];
        int32_t weight = cpu_of(spec_source, container), memory = memory_of(spec_source, container);

        out->cpu_weight += weight > 0 ? (uint32_t)weight : 0;
        all_limited = all_limited && memory > 0;
        sum += memory > 0 ? (uint64_t)memory * mib : 0;
    }
    if (cpu && task_cpu_parse(cpu, &out->cpu) == 0)
        out->cpu_weight = out->cpu;
    if (out->cpu_weight < WEIGHT_MIN)
        out->cpu_weight = WEIGHT_MIN;
    out->memory_bytes = task_memory_bytes(spec_source);
    if (!out->memory_bytes && all_limited)
        out->memory_bytes = sum;
}

/* ---- argument list */

static void append(char ***list, size_t *count, char *text)
{
    *list = mem_resize(*list, *count + 1, sizeof **list);
    (*list)[(*count)++] = text;
}

static void set_argv(Supervise__Container *out, const Ecs__ContainerDefinition *definition,
                     const Ecs__ContainerOverride *override)
{
    bool overridden = override && override->n_command;
    size_t count = overridden ? override->n_command : definition->n_command;
    char *const *command = overridden ? override->command : definition->command;

    for (size_t i = 0; i < definition->n_entry_point; i++)
        append(&out->argv, &out->n_argv, mem_string(definition->entry_point[i]));
    for (size_t i = 0; i < count; i++)
        append(&out->argv, &out->n_argv, mem_string(command[i]));
}

/* ---- ports */

/* Only for plain processes. An OCI container's host ports are chosen when its network is
 * created. */
static char *set_bindings(const struct spec_source *spec_source, Supervise__Container *out,
                          const Ecs__ContainerDefinition *definition)
{
    out->bindings = mem_new_array(State__Binding *, definition->n_port_mappings);
    for (size_t i = 0; i < definition->n_port_mappings; i++) {
        const Ecs__PortMapping *mapping = definition->port_mappings[i];
        State__Binding *binding;

        if (mapping->container_port_range) /* RUNNING does not wait for ranges. */
            continue;
        binding = mem_new(State__Binding);
        state__binding__init(binding);
        out->bindings[out->n_bindings++] = binding;
        binding->address = mem_string(spec_source->address);
        binding->container_port = (uint32_t)mapping->container_port;
        binding->udp =
            mapping->has_protocol && mapping->protocol == ECS__TRANSPORT_PROTOCOL__VALUE__udp;
        binding->host_port = spec_source->runtime
                                 ? binding->container_port
                                 : task_definition_host_port(spec_source->definition, mapping);
        if (!binding->host_port)
            binding->host_port = spec_source->choose_port(spec_source->context, binding->udp);
        if (!binding->host_port)
            return mem_string("no dynamic host port is free");
    }
    return NULL;
}

/* ---- limits */

static void set_limits(const struct spec_source *spec_source, Supervise__Container *out,
                       const Ecs__ContainerDefinition *definition)
{
    int32_t memory = memory_of(spec_source, definition);
    uint64_t bytes = memory > 0 ? (uint64_t)memory * mib : task_memory_bytes(spec_source);

    if (spec_source->memory_by_rlimit && bytes)
        spec_add_limit(out, RLIMIT_DATA, bytes, bytes);
    spec_ulimits(out);
}

/* ---- OCI containers: settings for the runtime */

static Ecs__ContainerDefinition *merge(const Ecs__ContainerDefinition *definition,
                                       const Ecs__ContainerOverride *override)
{
    Ecs__ContainerDefinition merged = *definition; /* Shallow copy. */

    if (override && override->n_command) {
        merged.command = override->command;
        merged.n_command = override->n_command;
    }
    if (override && override->has_cpu)
        merged.cpu = override->cpu;
    if (override && override->has_memory) {
        merged.has_memory = true;
        merged.memory = override->memory;
    }
    if (override && override->has_memory_reservation) {
        merged.has_memory_reservation = true;
        merged.memory_reservation = override->memory_reservation;
    }
    return (Ecs__ContainerDefinition *)message_copy(&merged.base);
}

/* Copy the assignment and the definition, without its containers. */
static void set_origin(const struct spec_source *spec_source, Supervise__Spec *spec)
{
    Ecs__RegisterTaskDefinitionRequest definition = *spec_source->definition;

    definition.n_container_definitions = 0;
    spec->task_id = mem_string(spec_source->assignment->task_id);
    spec->assignment = (Worker__Assignment *)message_copy(&spec_source->assignment->base);
    spec->definition = (Ecs__RegisterTaskDefinitionRequest *)message_copy(&definition.base);
    spec->address = mem_string(spec_source->address);
    spec->zone = mem_string(spec_source->zone);
    spec->secret = mem_string(spec_source->secret ? spec_source->secret : "");
}

static void set_runtime(const struct spec_source *spec_source, Supervise__Spec *spec)
{
    struct cgroup_limits limits;

    spec_limits(spec_source, &limits);
    spec->memory_bytes = limits.memory_bytes;
    spec->cpu = limits.cpu;
    spec->runtime = mem_string(spec_source->runtime);
    spec->cgroup_path = mem_format("%s/cais-%s", spec_source->cgroup_path, spec->task_id);
    spec->own_users = spec_source->own_users;
}

/* Return the image digest that the definition or the deployment has pinned, or "" if the worker
 * resolves the name itself. */
static const char *image_digest(const struct spec_source *spec_source,
                                const Ecs__ContainerDefinition *definition)
{
    const Worker__Assignment *assignment = spec_source->assignment;
    const char *label = docker_label(definition, IMAGE_DIGEST_LABEL);

    if (label && text_starts_with(label, "sha256:"))
        return label;
    if (definition->version_consistency == ECS__VERSION_CONSISTENCY__VALUE__disabled)
        return "";
    for (size_t i = 0; i < assignment->n_images; i++)
        if (strcmp(assignment->images[i]->container, definition->name) == 0)
            return assignment->images[i]->digest;
    return "";
}

static char *set_gpus(const struct spec_source *spec_source, Supervise__Container *out,
                      const Ecs__ContainerDefinition *definition)
{
    uint32_t count = container_gpus(definition);

    out->gpus = mem_new_array(uint32_t, count);
    for (; out->n_gpus < count; out->n_gpus++)
        if (!spec_source->choose_gpu ||
            !spec_source->choose_gpu(spec_source->context, &out->gpus[out->n_gpus]))
            return mem_format("container %s requires a GPU, and this worker has none (cais worker "
                              "--resource GPU=COUNT)",
                              out->name);
    return NULL;
}

/* ---- a container */

static bool parse_id(const char *text, uint32_t *out)
{
    return number_parse_u32(text, 0, UINT32_MAX - 1, out);
}

/* Look up a name or a number. An unknown number is accepted and gets the group with the same
 * number. */
static bool find_user(const char *text, Supervise__User *out)
{
    char buffer[LOOKUP_BYTES];
    struct passwd record, *found = NULL;
    bool number = parse_id(text, &out->uid);

    if (number)
        getpwuid_r(out->uid, &record, buffer, sizeof buffer, &found);
    else
        getpwnam_r(text, &record, buffer, sizeof buffer, &found);
    if (!found)
        return number ? (out->gid = out->uid, true) : false;
    out->uid = record.pw_uid;
    out->gid = record.pw_gid;
    return true;
}

static bool find_group(const char *text, uint32_t *out)
{
    char buffer[LOOKUP_BYTES];
    struct group record, *found = NULL;

    if (parse_id(text, out))
        return true;
    getgrnam_r(text, &record, buffer, sizeof buffer, &found);
    if (found)
        *out = record.gr_gid;
    return found != NULL;
}

/* Look up "user" or "uid", optionally with ":group" or ":gid", on this host. Returns NULL with *out
 * set, or an error message. The caller frees either. */
static char *user_find(const char *text, Supervise__User **out)
{
    scope(text_free) char *name = mem_string(text);
    char *group = strchr(name, ':');
    Supervise__User user = SUPERVISE__USER__INIT;

    if (group)
        *group++ = '\0';
    if (!find_user(name, &user) || (group && !find_group(group, &user.gid)))
        return mem_format("user %s: there is no such user or group on this worker", text);
    if (geteuid() != 0 && user.uid != geteuid())
        return mem_format("user %s: this worker does not run as root and cannot change users",
                          text);
    *out = mem_copy(&user, sizeof user);
    return NULL;
}

/* Another user or group, such as `docker`, may be as good as root. */
static char *set_process_user(const char *allowed, const char *requested, Supervise__Container *out)
{
    bool is_requested = requested && *requested;
    Supervise__User only = SUPERVISE__USER__INIT;
    char *problem;

    if (!is_requested && !allowed)
        return NULL;
    problem = user_find(is_requested ? requested : allowed, &out->user);
    if (problem || !allowed ||
        (find_user(allowed, &only) && only.uid == out->user->uid && only.gid == out->user->gid))
        return problem;
    return mem_format(
        "user %s: this worker's process-user is %s, and it runs plain processes as no other user",
        is_requested ? requested : allowed, allowed);
}

/* Labels may have any text, but a name with a line break would add lines to /etc/hosts. */
static char *sole_hostname(const Ecs__ContainerDefinition *definition)
{
    const char *name = docker_label(definition, SOLE_HOSTNAME_LABEL);

    return name && !strpbrk(name, "\r\n") ? mem_string(name) : NULL;
}

static char *set_container(const struct spec_source *spec_source, Supervise__Container *out,
                           const Ecs__ContainerDefinition *definition)
{
    const Ecs__ContainerOverride *override = find_override(spec_source, definition->name);
    char *problem;

    if (!definition->name || !name_is_valid(definition->name))
        return mem_string("a container has no valid name");
    out->name = mem_string(definition->name);
    out->essential = !definition->has_essential || definition->essential;
    out->directory = definition->working_directory && *definition->working_directory
                         ? mem_string(definition->working_directory)
                         : mem_format("%s/work", spec_source->task_path);
    out->stop_timeout_ms = spec_stop_timeout_ms(definition);
    problem = set_bindings(spec_source, out, definition);
    if (!problem)
        problem = set_gpus(spec_source, out, definition);
    if (!problem && !spec_source->runtime)
        problem = set_process_user(spec_source->process_user, definition->user, out);
    if (problem)
        return problem;
    spec_health(out, definition);
    if (spec_source->assignment->aws_start && out->health_check)
        spec_speed_up(out->health_check,
                      cluster_policies_at(spec_source->assignment->aws_start->speed));
    out->definition = merge(definition, override);
    if (spec_source->assignment->is_sole && !definition->hostname)
        out->definition->hostname = sole_hostname(definition);
    out->terminal = definition->pseudo_terminal;
    out->interactive = definition->interactive;
    set_limits(spec_source, out, definition);
    if (spec_source->runtime) {
        message_set_text(&out->image_digest, mem_string(image_digest(spec_source, definition)));
        return definition->privileged && !spec_source->privileged
                   ? mem_format("container %s is privileged, which this worker does not allow "
                                "(cais worker --privileged)",
                                out->name)
                   : NULL;
    }
    set_argv(out, definition, override);
    return NULL;
}

/* ---- all containers */

static char *set_containers(const struct spec_source *spec_source, Supervise__Spec *spec)
{
    const Ecs__RegisterTaskDefinitionRequest *definition = spec_source->definition;
    size_t count = definition->n_container_definitions;
    char *problem;

    if (count == 0 || count > LIMIT_CONTAINERS)
        return mem_format("the task definition has %zu containers, which is not a valid number",
                          count);
    problem = spec_check_order(definition);
    spec->containers = mem_new_array(Supervise__Container *, count);
    while (!problem && spec->n_containers < count) {
        const Ecs__ContainerDefinition *next = spec_next_container(spec, definition);
        Supervise__Container *container;

        if (!next)
            return mem_string(
                "dependsOn or links: containers wait for each other, or two have the same name");
        container = mem_new(Supervise__Container);
        supervise__container__init(container);
        spec_set_waits(spec, definition, next, container);
        spec->containers[spec->n_containers++] = container;
        problem = set_container(spec_source, container, next);
    }
    return problem;
}

/* ---- externally stored values: variables and registry logins */

static char *set_login(const struct spec_source *spec_source, Supervise__Container *out,
                       const Ecs__ContainerDefinition *definition)
{
    const Ecs__RepositoryCredentials *registry = definition->repository_credentials;
    struct image_login login = {0};
    char *problem = secret_image_login(
        &spec_source->secrets, definition->image ? definition->image : "",
        registry ? registry->credentials_parameter : NULL, spec_source->api, &login);

    if (login.username) {
        out->registry_username = login.username;
        out->registry_password = login.password;
    }
    out->registry_identity = login.identity ?: image_family_identity(spec_source->definition);
    if (login.address)
        out->registry_address = login.address;
    return problem;
}

static char *set_router(const struct spec_source *spec_source, Supervise__Container *out)
{
    const char *arn = firelens_object(out->definition);

    out->router = mem_new(Supervise__Router);
    supervise__router__init(out->router);
    out->router->configuration =
        router_config_new(spec_source->definition, spec_source->assignment);
    return arn ? object_read(&spec_source->secrets, spec_source->environment_files,
                             "FireLens configuration", arn, &out->router->included)
               : NULL;
}

static char *set_external_values(const struct spec_source *spec_source, Supervise__Container *out)
{
    const Ecs__ContainerDefinition *definition = spec_find(spec_source->definition, out->name);
    char *problem =
        spec_environment(spec_source, out, definition, find_override(spec_source, out->name));

    if (!problem && definition->firelens_configuration)
        problem = set_router(spec_source, out);
    return problem || !spec_source->runtime ? problem : set_login(spec_source, out, definition);
}

/* Return whether plain processes cannot meet this requirement. They can have their own address
 * through loopback.h. */
static bool is_unsupported(const struct spec_source *spec_source,
                           const struct task_requirement *need)
{
    return need->containers_only &&
           !(spec_source->own_address && strcmp(need->name, "ecs.capability.task-eni") == 0);
}

/* The scheduler has not checked a task that StartTask puts on this worker. */
static char *check_requirements(const struct spec_source *spec_source)
{
    const struct task_requirement *needs[TASK_REQUIREMENTS_MAX];
    size_t count = task_definition_requires(spec_source->definition, needs), i = 0;

    while (i < count && !is_unsupported(spec_source, needs[i]))
        i++;
    if (spec_source->runtime || i == count)
        return NULL;
    return mem_format("this worker runs tasks as plain processes, and the task definition needs a "
                      "worker with %s%s%s",
                      needs[i]->name, needs[i]->value ? "=" : "",
                      needs[i]->value ? needs[i]->value : "");
}

static char *set_proxy(Supervise__Spec *spec)
{
    if (!connect_is_wanted(spec->assignment))
        return NULL;
    if (!*spec->runtime)
        return mem_string(
            "the task would be a plain process, and Service Connect needs containers");
    if (!connect_is_valid(spec->assignment->connect))
        return mem_string("the Service Connect endpoints are not valid");
    spec->proxy_log = spec_log(spec->assignment->connect->log_configuration, NULL);
    return NULL;
}

static char *set_file_systems(const struct spec_source *spec_source, Supervise__Spec *spec)
{
    static const struct file_system_settings none;
    const struct file_system_settings *settings =
        spec_source->file_systems ? spec_source->file_systems : &none;
    const Ecs__RegisterTaskDefinitionRequest *definition = spec_source->definition;

    for (size_t i = 0; i < definition->n_volumes; i++) {
        const Ecs__Volume *volume = definition->volumes[i];
        const Worker__PoolVolume *pooled = pool_volume_find(spec_source->assignment, volume->name);
        Supervise__FileSystem *found;
        char *problem;

        if (pooled)
            problem = pool_volume_resolve(settings, pooled, &found);
        else if (!volume->efs_volume_configuration)
            continue;
        else if (efs_id_is_pooled(volume->efs_volume_configuration->file_system_id))
            problem = file_system_settings_resolve_pooled(settings, volume, spec_source->assignment,
                                                          &found);
        else
            problem = file_system_settings_resolve(settings, volume, &found);
        if (problem)
            return problem;
        spec->file_systems = mem_resize(spec->file_systems, spec->n_file_systems + 1, sizeof found);
        spec->file_systems[spec->n_file_systems++] = found;
    }
    return NULL;
}

int spec_build(const struct spec_source *spec_source, Supervise__Spec **out, char **out_problem)
{
    Supervise__Spec *spec = mem_new(Supervise__Spec);
    int outcome = SPEC_REFUSED;
    char *problem;

    supervise__spec__init(spec);
    set_origin(spec_source, spec);
    if (spec_source->runtime)
        set_runtime(spec_source, spec);
    problem = check_requirements(spec_source);
    if (!problem && spec_source->host_policy)
        problem = host_policy_apply(spec_source->host_policy, spec_source->definition, spec);
    if (!problem && spec_source->dir)
        problem =
            manager_ports_refusal(spec_source->dir, spec_source->address, spec_source->definition);
    if (!problem)
        problem = set_proxy(spec);
    if (!problem)
        problem = set_containers(spec_source, spec);
    if (!problem) {
        outcome = SPEC_UNAVAILABLE;
        problem = set_file_systems(spec_source, spec);
    }
    for (size_t i = 0; i < spec->n_containers && !problem; i++)
        problem = set_external_values(spec_source, spec->containers[i]);
    if (problem) {
        supervise__spec__free_unpacked(spec, NULL);
        *out_problem = problem;
        return outcome;
    }
    *out = spec;
    return 0;
}
