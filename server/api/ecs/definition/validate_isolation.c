/*
 * Validates a task definition's container isolation settings: volumes, devices, limits and
 * capabilities. Workers with --runtime runc enforce them (server/model/task/task_requires.h).
 */
#include <arpa/inet.h>
#include <string.h>

#include "proto/limits/ecs.h"
#include "server/api/ecs/checks.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/arn/arn.h"
#include "server/model/efs/efs_volume.h"
#include "server/model/task/capability.h"
#include "server/model/task/host_access.h"
#include "server/model/task/volume.h"

/* ---- volumes */

static const Ecs__Volume *find_volume(const Ecs__RegisterTaskDefinitionRequest *spec,
                                      const char *name)
{
    for (size_t i = 0; name && i < spec->n_volumes; i++)
        if (spec->volumes[i]->name && strcmp(spec->volumes[i]->name, name) == 0)
            return spec->volumes[i];
    return NULL;
}

static bool is_file_system_id(const char *id)
{
    return efs_id_is_valid(id, EFS_FILE_SYSTEM);
}

static bool is_access_point_id(const char *id)
{
    return !*id || efs_id_is_valid(id, EFS_ACCESS_POINT);
}

static void check_root_directory(struct check *check, const void *message)
{
    const Ecs__EFSVolumeConfiguration *efs = message;
    scope(text_free) char *root = efs_path_normalize(efs->root_directory);

    if (!root)
        check_client(check,
                     "Invalid 'rootDirectory' setting. It should be a path without '..', of at "
                     "most %d characters.",
                     EFS_PATH_CHARS);
    else if (*root && efs_access_point(efs))
        check_client(check, "Invalid 'rootDirectory' setting. With an access point it should be "
                            "'/' or be omitted.");
}

#define EFS_ID(member, prefix)                                                                     \
    .max = EFS_ID_CHARS,                                                                           \
    CLIENT_ERROR("Invalid '" member "' setting: '{value}'. It should be '" prefix                  \
                 "' followed by letters, digits, hyphens or underscores, at most {max} "           \
                 "characters in total.")

/* ECS requires transitEncryption with an access point or iam. Cais does not, so that nobody has to
 * declare an unencrypted connection as encrypted. */
static const struct field_rule efs_volume_rules[] = {
    {"file_system_id", .required = true, .valid = is_file_system_id,
     EFS_ID("fileSystemId", EFS_FILE_SYSTEM)},
    {"authorization_config", .rules = RULES({"access_point_id", .valid = is_access_point_id,
                                             EFS_ID("accessPointId", EFS_ACCESS_POINT)})},
    {.check = check_root_directory},
    {"transit_encryption_port", .max = UINT16_MAX},
    {0},
};

static void check_driver_options(struct check *check, const void *message)
{
    check_unsupported(check, !volume_options_are_known(message),
                      "volumes.dockerVolumeConfiguration.driverOpts other than a host directory "
                      "(type none, o bind) or a task's own tmpfs");
    if (!volume_size_is_valid(message))
        check_client(check, "The driver option " VOLUME_SIZE_OPTION
                            " must be a size from " VOLUME_SIZE_RANGE
                            ", and the only option of a volume with the scope shared.");
    if (!volume_standby_is_valid(message))
        check_client(check, "The volume label " VOLUME_STANDBY_LABEL " must be on or off.");
}

static const struct field_rule docker_volume_rules[] = {
    {"driver", .choices = CHOICES("", "local"),
     NOT_SUPPORTED("volumes.dockerVolumeConfiguration.driver other than local")},
    {.check = check_driver_options},
    {0},
};

static bool is_source_path(const char *path)
{
    return !*path || is_absolute_path(path);
}

static void check_one_configuration(struct check *check, const void *message)
{
    const Ecs__Volume *volume = message;
    bool host = volume->host && volume->host->source_path && *volume->host->source_path;
    bool docker = volume->docker_volume_configuration, efs = volume->efs_volume_configuration;

    if (host + docker + efs > 1)
        check_client(check, "Only one volume configuration type should be specified.");
    if (volume->configured_at_launch && (docker || efs || volume_directory(volume)))
        check_client(check, "A volume with configuredAtLaunch must have no other configuration.");
}

static void check_volume_is_unique(struct check *check, const void *message)
{
    const Ecs__Volume *volume = message;

    if (volume->configured_at_launch && volume != volume_configured_at_launch(check->request))
        check_client(check, "Only one volume can have configuredAtLaunch.");
    if (volume != find_volume(check->request, volume->name))
        check_client(check, "Volume names should be unique. Duplicate name '%s'.", volume->name);
}

const struct field_rule ecs_volume_rules[] = {
    {"name", .required = true, .valid = name_is_valid,
     CLIENT_ERROR("Invalid volume name: {value}.")},
    {"fsx_windows_file_server_volume_configuration", .unsupported = true,
     .name = "volumes.fsxWindowsFileServerVolumeConfiguration"},
    {"host",
     .rules = RULES({"source_path", .valid = is_source_path,
                     CLIENT_ERROR("Invalid volume 'sourcePath'. It should be an absolute path.")})},
    {.check = check_one_configuration},
    {"efs_volume_configuration", .rules = efs_volume_rules},
    {"docker_volume_configuration", .rules = docker_volume_rules},
    {.check = check_volume_is_unique},
    {0},
};

static void check_source_volume(struct check *check, const char *name)
{
    if (!find_volume(check->request, name))
        check_client(check, "Unknown volume '" QUOTED "'.", name ? name : "");
}

static const struct field_rule mount_rules[] = {
    {"container_path", .required = true, .valid = is_absolute_path,
     CLIENT_ERROR("Invalid 'containerPath' setting for container '{owner}'. It should be an "
                  "absolute path.")},
    {"source_volume", .text = check_source_volume},
    {0},
};

/* Mark in `seen` all containers whose volumes this one inherits through volumesFrom, directly or
 * indirectly. */
static void follow_volumes(const Ecs__RegisterTaskDefinitionRequest *spec,
                           const Ecs__ContainerDefinition *container, bool seen[LIMIT_CONTAINERS])
{
    for (size_t i = 0; i < container->n_volumes_from; i++) {
        size_t source =
            definition_container_index(spec, container->volumes_from[i]->source_container);

        if (source >= spec->n_container_definitions || source >= LIMIT_CONTAINERS || seen[source])
            continue;
        seen[source] = true;
        follow_volumes(spec, spec->container_definitions[source], seen);
    }
}

static void check_volumes_from(struct check *check, const void *message)
{
    const Ecs__RegisterTaskDefinitionRequest *spec = check->request;
    const Ecs__ContainerDefinition *container = message;
    bool seen[LIMIT_CONTAINERS] = {false};
    size_t own = definition_container_index(spec, container->name);

    for (size_t i = 0; i < container->n_volumes_from; i++) {
        const char *source = container->volumes_from[i]->source_container;

        if (definition_container_index(spec, source) == spec->n_container_definitions)
            check_client(check,
                         "Invalid 'volumesFrom' setting for container '%s'. There is no container "
                         "'" QUOTED "'.",
                         container->name, source ? source : "");
    }
    follow_volumes(spec, container, seen);
    if (own < LIMIT_CONTAINERS && seen[own])
        check_client(check,
                     "Invalid 'volumesFrom' setting for container '%s'. It would inherit volumes "
                     "from itself.",
                     container->name);
}

/* ---- privileges */

static const struct field_rule capability_rules[] = {
    {"add", .valid = capability_is_known, CLIENT_ERROR("Unknown capability '{value}'.")},
    {"drop", .valid = capability_is_known, CLIENT_ERROR("Unknown capability '{value}'.")},
    {0},
};

static const struct field_rule device_rules[] = {
    {"host_path", .required = true, .valid = is_absolute_path,
     CLIENT_ERROR("Invalid device 'hostPath' setting for container '{owner}'.")},
    {0},
};

#define BAD_TMPFS                                                                                  \
    CLIENT_ERROR("Invalid tmpfs setting for container '{owner}'. It needs an absolute "            \
                 "'containerPath' and a 'size'.")

static const struct field_rule linux_rules[] = {
    {"capabilities", .rules = capability_rules},
    {"devices", .rules = device_rules},
    {"tmpfs",
     .rules = RULES({"container_path", .required = true, .valid = is_absolute_path, BAD_TMPFS},
                    {"size", .required = true, .min = 1, .max = INT32_MAX, BAD_TMPFS})},
    {"shared_memory_size", .min = 1, .max = LIMIT_TASK_MEMORY},
    {"max_swap", .max = LIMIT_TASK_MEMORY},
    {"swappiness", .max = 100},
    {0},
};

static bool is_security_option(const char *option)
{
    return text_starts_with(option, "no-new-privileges");
}

/* Return whether a sysctl is namespaced. Others affect the whole machine. */
static bool has_namespace(const char *control)
{
    static const char *const known[] = {"net.", "fs.mqueue.", "kernel.msg", "kernel.sem",
                                        "kernel.shm"};

    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (strncmp(control, known[i], strlen(known[i])) == 0)
            return true;
    return false;
}

static void check_system_control(struct check *check, const void *message)
{
    const Ecs__SystemControl *control = message;

    if (!control->namespace_ || !control->value || !has_namespace(control->namespace_))
        check_client(check,
                     "Invalid systemControls setting for container '%s': '" QUOTED
                     "' is not a namespaced kernel parameter.",
                     check->owner, control->namespace_ ? control->namespace_ : "");
}

static void check_soft_limit(struct check *check, const void *message)
{
    const Ecs__Ulimit *limit = message;

    if (limit->hard_limit >= 0 && (limit->soft_limit < 0 || limit->soft_limit > limit->hard_limit))
        check_client(check, "The softLimit of a ulimit should not be above its hardLimit.");
}

#define INCOMPLETE_ULIMIT CLIENT_ERROR("A ulimit needs name, softLimit and hardLimit.")
#define NEGATIVE_ULIMIT                                                                            \
    CLIENT_ERROR("The limits of a ulimit must be 0 or greater, or -1 for unlimited.")

static const struct field_rule ulimit_rules[] = {
    {"name", .required = true, INCOMPLETE_ULIMIT},
    {"soft_limit", .required = true, INCOMPLETE_ULIMIT},
    {"hard_limit", .required = true, INCOMPLETE_ULIMIT},
    {"soft_limit", .min = -1, .max = INT64_MAX, NEGATIVE_ULIMIT},
    {"hard_limit", .min = -1, .max = INT64_MAX, NEGATIVE_ULIMIT},
    {.check = check_soft_limit},
    {0},
};

/* ---- lines of /etc/hosts and /etc/resolv.conf */

static bool is_one_line(const char *text)
{
    return !strpbrk(text, "\r\n");
}

static bool is_address(const char *text)
{
    scope(text_free) char *unscoped = mem_format("%.*s", (int)strcspn(text, "%"), text);
    struct in6_addr address;

    return inet_pton(AF_INET, text, &address) == 1 ||
           (inet_pton(AF_INET6, unscoped, &address) == 1 && !strpbrk(text, " \t\r\n"));
}

static bool is_host_name(const char *text)
{
    return *text && is_one_line(text);
}

static bool is_host_address(const char *text)
{
    return is_address(text) || strcmp(text, HOST_GATEWAY) == 0;
}

static const struct field_rule host_rules[] = {
    {"ip_address", .required = true, .valid = is_host_address,
     CLIENT_ERROR("Invalid extraHosts.ipAddress setting: '{value}' is not an IP address.")},
    {"hostname", .required = true, .valid = is_host_name,
     CLIENT_ERROR("Invalid extraHosts.hostname setting. It should be a name.")},
    {0},
};

const struct field_rule ecs_isolation_rules[] = {
    {"mount_points", .rules = mount_rules},
    {.check = check_volumes_from},
    {"linux_parameters", .rules = linux_rules},
    {"docker_security_options", .valid = is_security_option,
     NOT_SUPPORTED("containerDefinitions.dockerSecurityOptions other than no-new-privileges")},
    {"system_controls", .check = check_system_control},
    {"ulimits", .rules = ulimit_rules},
    {"hostname", .valid = is_one_line,
     CLIENT_ERROR("Invalid hostname setting for container '{owner}'. It should be a name.")},
    {"extra_hosts", .rules = host_rules},
    {"dns_servers", .valid = is_address,
     CLIENT_ERROR("Invalid dnsServers setting: '{value}' is not an IP address.")},
    {"dns_search_domains", .valid = is_host_name,
     CLIENT_ERROR("Invalid dnsSearchDomains setting. It should be a name.")},
    {0},
};
