#include "server/worker/oci/oci_config.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/base/mem.h"
#include "server/model/task/capability.h"
#include "server/worker/oci/oci_environment.h"
#include "server/worker/oci/oci_json.h"
#include "server/worker/runtime/cgroup.h"
#include "server/worker/supervisor/control.h"
#include "server/worker/users/id_range.h"

enum {
    SHARED_MEMORY_MIB = 64, /* Docker's default. */
    SHARES_MIN = 2,
    SHARES_MAX = 262144,
};

static const json_int_t mib = 1024 * 1024;
static const char docker_init[] = "/sbin/docker-init";

static const char *or_empty(const char *text)
{
    return text ? text : "";
}

static void add(json_t *list, json_t *item)
{
    mem_must_have(item);
    json_array_append_new(list, item);
}

static void add_strings(json_t *list, char *const *more, size_t count)
{
    for (size_t i = 0; i < count; i++)
        add(list, json_string_nocheck(more[i]));
}

/* Convert a NULL-terminated list to a JSON array. */
static json_t *string_array(const char *const *list)
{
    json_t *array = json_array();

    for (; *list; list++)
        add(array, json_string(*list));
    return array;
}

/* ---- the process */

static json_t *capabilities_of(const struct oci_config *config)
{
    const Ecs__ContainerDefinition *definition = config->container->definition;
    const uint64_t omitted = definition->privileged ? config->missing_capabilities : 0;
    const char *const *names = capability_all();
    json_t *list = json_array();

    for (size_t i = 0; names[i]; i++)
        if (capability_is_granted(definition, names[i]) && !(omitted >> capability_number(i) & 1))
            add(list, json_string(names[i]));
    return list;
}

/* Build the sets as execve(2) would: a non-root user only has the bounding set. */
static json_t *capability_sets(json_t *capabilities, bool root)
{
    return json_pack("{s:O, s:o, s:o, s:[], s:[]}", "bounding", capabilities, "effective",
                     root ? json_incref(capabilities) : json_array(), "permitted",
                     root ? json_incref(capabilities) : json_array(), "inheritable", "ambient");
}

/* The option is no-new-privileges, alone or with a value after ":" or "=". The last one counts. */
static bool forbids_new_privileges(const Ecs__ContainerDefinition *definition)
{
    size_t count = definition->n_docker_security_options;
    const char *value =
        count ? strpbrk(definition->docker_security_options[count - 1], ":=") : NULL;

    return count > 0 && !(value && strcasecmp(value + 1, "false") == 0);
}

static bool wants_init(const Ecs__ContainerDefinition *definition)
{
    return definition->linux_parameters && definition->linux_parameters->init_process_enabled;
}

/* As in Docker, a given entryPoint also drops the image's command. */
static json_t *arguments(const struct oci_config *config)
{
    const Supervise__Container *container = config->container;
    const Ecs__ContainerDefinition *definition = container->definition;
    const Oci__Image *image = container->image;
    json_t *list = json_array();

    if (wants_init(definition)) {
        add(list, json_string(docker_init));
        if (config->pid_namespace) /* Not PID 1: -s makes it a subreaper. */
            add(list, json_string("-s"));
        add(list, json_string("--"));
    }
    if (definition->n_entry_point)
        add_strings(list, definition->entry_point, definition->n_entry_point);
    else
        add_strings(list, image->entry_point, image->n_entry_point);
    if (definition->n_command)
        add_strings(list, definition->command, definition->n_command);
    else if (!definition->n_entry_point)
        add_strings(list, image->command, image->n_command);
    return list;
}

static json_t *user(const struct oci_config *config)
{
    json_t *groups = json_array();

    for (size_t i = 0; i < config->group_count; i++)
        if (config->groups[i] != 0 || !config->forbids_root)
            add(groups, json_integer(config->groups[i]));
    return json_pack("{s:I, s:I, s:o}", "uid", (json_int_t)config->uid, "gid",
                     (json_int_t)config->gid, "additionalGids", groups);
}

static const char *directory(const Supervise__Container *container)
{
    const char *requested = or_empty(container->definition->working_directory);

    if (*requested)
        return requested;
    return *container->image->working_directory ? container->image->working_directory : "/";
}

/* A negative value means unlimited. */
static json_t *limit(int32_t value)
{
    return json_integer(value < 0 ? OCI_UNLIMITED : value);
}

static json_t *process_limits(const Ecs__ContainerDefinition *definition)
{
    json_t *list = json_array();

    for (size_t i = 0; i < definition->n_ulimits; i++) {
        const Ecs__Ulimit *ulimit = definition->ulimits[i];
        const ProtobufCEnumValue *name = protobuf_c_enum_descriptor_get_value(
            &ecs__ulimit_name__value__descriptor, (int)ulimit->name);
        char *type = mem_format("RLIMIT_%s", name ? name->name : "");

        for (char *at = type; *at; at++)
            *at = *at >= 'a' && *at <= 'z' ? (char)(*at - 'a' + 'A') : *at;
        add(list, json_pack("{s:s, s:o, s:o}", "type", type, "soft", limit(ulimit->soft_limit),
                            "hard", limit(ulimit->hard_limit)));
        free(type);
    }
    return list;
}

static json_t *process(const struct oci_config *config, json_t *capabilities)
{
    const Supervise__Container *container = config->container;
    const Ecs__ContainerDefinition *definition = container->definition;

    return json_pack("{s:b, s:o, s:o, s:o, s:s, s:o, s:o, s:b}", "terminal",
                     container->terminal && control_needs_client(container), "user", user(config),
                     "args", arguments(config), "env", oci_environment_new(config), "cwd",
                     directory(container), "capabilities",
                     capability_sets(capabilities, config->uid == 0), "rlimits",
                     process_limits(definition), "noNewPrivileges",
                     config->forbids_root || forbids_new_privileges(definition));
}

/* ---- file systems */

static void mount(json_t *mounts, const char *destination, const char *type, const char *source,
                  json_t *options)
{
    add(mounts, json_pack("{s:s, s:s, s:s, s:o}", "destination", destination, "type", type,
                          "source", source, "options", options));
}

static void mount_kernel(json_t *mounts, const Ecs__ContainerDefinition *definition)
{
    const char *access = definition->privileged ? "rw" : "ro";

    mount(mounts, "/proc", "proc", "proc", json_pack("[sss]", "nosuid", "noexec", "nodev"));
    mount(mounts, "/dev", "tmpfs", "tmpfs",
          json_pack("[ssss]", "nosuid", "strictatime", "mode=755", "size=65536k"));
    mount(mounts, "/dev/pts", "devpts", "devpts",
          json_pack("[ssssss]", "nosuid", "noexec", "newinstance", "ptmxmode=0666", "mode=0620",
                    "gid=5"));
    mount(mounts, "/sys", "sysfs", "sysfs",
          json_pack("[ssss]", "nosuid", "noexec", "nodev", access));
    mount(mounts, "/sys/fs/cgroup", "cgroup", "cgroup",
          json_pack("[sssss]", "nosuid", "noexec", "nodev", "relatime", access));
    mount(mounts, "/dev/mqueue", "mqueue", "mqueue",
          json_pack("[sss]", "nosuid", "noexec", "nodev"));
}

/* In a shared IPC namespace, /dev/shm comes from the runtime's own mount namespace. */
static void mount_shm(json_t *mounts, const struct oci_config *config)
{
    static const char path[] = "/dev/shm";
    const Ecs__LinuxParameters *parameters = config->container->definition->linux_parameters;
    int32_t size_mib = parameters && parameters->has_shared_memory_size
                           ? parameters->shared_memory_size
                           : SHARED_MEMORY_MIB;
    scope(text_free) char *size = mem_format("size=%dm", size_mib);

    if (config->ipc_namespace)
        mount(mounts, path, "bind", config->shm ? config->shm : path,
              json_pack("[sssss]", "bind", "rprivate", "nosuid", "noexec", "nodev"));
    else
        mount(mounts, path, "tmpfs", "shm",
              json_pack("[sssss]", "nosuid", "noexec", "nodev", "mode=1777", size));
}

const struct oci_mount *oci_mount_above(const struct oci_mount *mounts, size_t count,
                                        const char *path)
{
    while (count-- > 0) {
        const char *top = mounts[count].destination;
        size_t len = strlen(top);

        while (len > 0 && top[len - 1] == '/')
            len--;
        if (strncmp(path, top, len) == 0 && path[len] == '/' && path[len + 1])
            return &mounts[count];
    }
    return NULL;
}

/* Add each tmpfs that lies directly in the mount `parent`, or in none if that is NULL. */
static void mount_tmpfs(json_t *mounts, const struct oci_config *config,
                        const struct oci_mount *parent)
{
    const Ecs__LinuxParameters *parameters = config->container->definition->linux_parameters;

    for (size_t i = 0; parameters && i < parameters->n_tmpfs; i++) {
        const Ecs__Tmpfs *tmpfs = parameters->tmpfs[i];
        const char *path = or_empty(tmpfs->container_path);

        if (oci_mount_above(config->mounts, config->mount_count, path) == parent)
            mount(mounts, path, "tmpfs", "tmpfs", oci_tmpfs_options(tmpfs));
    }
}

/* The runtime may clear any flags of the source mount that are not repeated here. */
static json_t *volume_options(const struct oci_mount *volume)
{
    const char *access = volume->read_only ? "ro" : "rw";

    return volume->is_shared ? json_pack("[sssss]", "rbind", "rprivate", access, "nosuid", "nodev")
                             : json_pack("[sss]", "rbind", "rprivate", access);
}

static json_t *mounts_of(const struct oci_config *config)
{
    const Ecs__ContainerDefinition *definition = config->container->definition;
    json_t *mounts = json_array();

    mount_kernel(mounts, definition);
    mount_shm(mounts, config);
    mount_tmpfs(mounts, config, NULL);
    if (wants_init(definition))
        mount(mounts, docker_init, "bind", config->init, json_pack("[ss]", "bind", "ro"));
    for (size_t i = 0; i < config->mount_count; i++) {
        mount(mounts, config->mounts[i].destination, "bind", config->mounts[i].source,
              volume_options(&config->mounts[i]));
        mount_tmpfs(mounts, config, &config->mounts[i]);
    }
    return mounts;
}

/* ---- resource limits */

/* A container without a limit repeats its task's limit, because programs size their heaps from
 * their own cgroup. "swap" is memory plus swap; Docker's default is twice the memory. */
static json_t *memory(const struct oci_config *config)
{
    const Ecs__ContainerDefinition *definition = config->container->definition;
    const Ecs__LinuxParameters *parameters = definition->linux_parameters;
    json_int_t bytes =
        definition->memory > 0 ? definition->memory * mib : (json_int_t)config->task_memory_bytes;
    json_int_t swap = parameters && parameters->has_max_swap ? parameters->max_swap * mib : bytes;
    json_t *memory = json_object();

    if (bytes > 0)
        json_object_set_new(memory, "limit", json_integer(bytes));
    if (definition->memory_reservation > 0)
        json_object_set_new(memory, "reservation",
                            json_integer(definition->memory_reservation * mib));
    if (bytes > 0 && config->counts_swap)
        json_object_set_new(memory, "swap", json_integer(bytes + swap));
    if (parameters && parameters->has_swappiness && config->has_swappiness)
        json_object_set_new(memory, "swappiness", json_integer(parameters->swappiness));
    return memory;
}

static json_int_t cpu_shares(int32_t cpu)
{
    return cpu < SHARES_MIN ? SHARES_MIN : cpu > SHARES_MAX ? SHARES_MAX : cpu;
}

/* The task's quota is repeated too, because programs size their thread pools from it. */
static json_t *cpu(const struct oci_config *config)
{
    json_t *cpu = json_pack("{s:I}", "shares", cpu_shares(config->container->definition->cpu));

    if (config->task_cpu) {
        json_object_set_new(cpu, "quota", json_integer(cgroup_quota_us(config->task_cpu)));
        json_object_set_new(cpu, "period", json_integer(CGROUP_PERIOD_US));
    }
    return cpu;
}

/* The first rule denies all devices; the runtime itself allows /dev/null and the like. */
static json_t *device_rules(const struct oci_config *config)
{
    bool privileged = config->container->definition->privileged;
    json_t *rules = json_pack("[{s:b, s:s}]", "allow", privileged, "access", "rwm");

    for (size_t i = 0; i < config->device_count && !privileged; i++) {
        const struct oci_device *device = &config->devices[i];
        char type[] = {device->type, '\0'};

        add(rules, json_pack("{s:b, s:s, s:I, s:I, s:s}", "allow", 1, "type", type, "major",
                             (json_int_t)device->major, "minor", (json_int_t)device->minor,
                             "access", device->access));
    }
    return rules;
}

static json_t *resources(const struct oci_config *config)
{
    const Ecs__ContainerDefinition *definition = config->container->definition;
    json_t *resources = json_pack("{s:o, s:o, s:o}", "devices", device_rules(config), "memory",
                                  memory(config), "cpu", cpu(config));

    if (!definition->privileged)
        json_object_set_new(resources, "pids", json_pack("{s:i}", "limit", OCI_PROCESSES_MAX));
    return resources;
}

static json_t *devices(const struct oci_config *config)
{
    json_t *list = json_array();

    for (size_t i = 0; i < config->device_count; i++) {
        const struct oci_device *device = &config->devices[i];
        char type[] = {device->type, '\0'};

        add(list, json_pack("{s:s, s:s, s:I, s:I, s:i, s:i, s:i}", "path", device->path, "type",
                            type, "major", (json_int_t)device->major, "minor",
                            (json_int_t)device->minor, "fileMode", 0666, "uid", 0, "gid", 0));
    }
    return list;
}

/* ---- isolation */

/* For `path`, see struct oci_config. */
static void add_namespace(json_t *list, const char *type, const char *path)
{
    if (!path)
        add(list, json_pack("{s:s}", "type", type));
    else if (*path)
        add(list, json_pack("{s:s, s:s}", "type", type, "path", path));
}

static json_t *namespaces(const struct oci_config *config)
{
    json_t *list =
        json_pack("[{s:s}, {s:s}, {s:s}]", "type", "uts", "type", "mount", "type", "cgroup");

    add_namespace(list, "pid", config->pid_namespace);
    add_namespace(list, "ipc", config->ipc_namespace);
    /* A new namespace with only a loopback. */
    if (config->container->definition->disable_networking)
        add(list, json_pack("{s:s}", "type", "network"));
    else if (*config->network_namespace)
        add(list, json_pack("{s:s, s:s}", "type", "network", "path", config->network_namespace));
    if (config->user_namespace)
        add(list, json_pack("{s:s, s:s}", "type", "user", "path", config->user_namespace));
    return list;
}

/* The user namespace already has these mappings, but runtimes require them. */
static json_t *id_mappings(const struct oci_config *config)
{
    return json_pack("[{s:i, s:I, s:i}]", "containerID", 0, "hostID", (json_int_t)config->first_id,
                     "size", ID_RANGE_SIZE);
}

static json_t *system_controls(const Ecs__ContainerDefinition *definition)
{
    json_t *controls = json_object();

    for (size_t i = 0; i < definition->n_system_controls; i++)
        json_object_set_new(controls, or_empty(definition->system_controls[i]->namespace_),
                            json_string(or_empty(definition->system_controls[i]->value)));
    return controls;
}

/* Mask the parts of /proc and /sys that reveal or change the host. */
static void mask_host_paths(json_t *linux_part)
{
    static const char *const masked[] = {"/proc/acpi",
                                         "/proc/asound",
                                         "/proc/interrupts",
                                         "/proc/kcore",
                                         "/proc/keys",
                                         "/proc/latency_stats",
                                         "/proc/sched_debug",
                                         "/proc/scsi",
                                         "/proc/timer_list",
                                         "/proc/timer_stats",
                                         "/sys/devices/virtual/powercap",
                                         "/sys/firmware",
                                         NULL};
    static const char *const read_only[] = {
        "/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys", "/proc/sysrq-trigger", NULL};

    json_object_set_new(linux_part, "maskedPaths", string_array(masked));
    json_object_set_new(linux_part, "readonlyPaths", string_array(read_only));
}

static json_t *linux_of(const struct oci_config *config, const json_t *capabilities)
{
    const Ecs__ContainerDefinition *definition = config->container->definition;
    json_t *linux_part =
        json_pack("{s:s, s:o, s:o, s:o, s:o}", "cgroupsPath", config->cgroup_path, "namespaces",
                  namespaces(config), "resources", resources(config), "devices", devices(config),
                  "sysctl", system_controls(definition));

    if (config->user_namespace) {
        json_object_set_new(linux_part, "uidMappings", id_mappings(config));
        json_object_set_new(linux_part, "gidMappings", id_mappings(config));
    }
    if (definition->privileged)
        return linux_part;
    json_object_set_new(linux_part, "seccomp", oci_seccomp_new(config->seccomp, capabilities));
    mask_host_paths(linux_part);
    return linux_part;
}

/* ---- entry point */

json_t *oci_config_new(const struct oci_config *config)
{
    const Ecs__ContainerDefinition *definition = config->container->definition;
    scope(json_free) json_t *capabilities = capabilities_of(config);

    return json_pack("{s:s, s:o, s:{s:s, s:b}, s:s, s:o, s:o}", "ociVersion", "1.0.2", "process",
                     process(config, capabilities), "root", "path", config->root, "readonly",
                     definition->readonly_root_filesystem, "hostname", config->hostname, "mounts",
                     mounts_of(config), "linux", linux_of(config, capabilities));
}
