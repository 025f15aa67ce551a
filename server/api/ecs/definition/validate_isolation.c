/*
 * Validates a task definition's container isolation settings: volumes, devices, limits and
 * capabilities. Workers with --runtime runc enforce them (proto/task/task_requires.h).
 */
#include <arpa/inet.h>
#include <string.h>

#include "proto/arn/arn.h"
#include "proto/base/mem.h"
#include "proto/efs/efs_volume.h"
#include "proto/limits/ecs.h"
#include "proto/limits/names.h"
#include "proto/task/capability.h"
#include "proto/task/volume.h"
#include "server/api/ecs/checks.h"

/* ---- volumes */

static const Ecs__Volume *find_volume(const Ecs__RegisterTaskDefinitionRequest *spec,
                                      const char *name)
{
    for (size_t i = 0; name && i < spec->n_volumes; i++)
        if (spec->volumes[i]->name && strcmp(spec->volumes[i]->name, name) == 0)
            return spec->volumes[i];
    return NULL;
}

static void check_efs_id(struct check *check, const char *member, const char *id,
                         const char *prefix)
{
    if (!efs_id_is_valid(id, prefix))
        check_client(check,
                     "Invalid '%s' setting: '" QUOTED
                     "'. It should be '%s' followed by letters, digits, hyphens or underscores, at "
                     "most %d characters in total.",
                     member, id ? id : "", prefix, EFS_ID_CHARS);
}

/* ECS requires transitEncryption with an access point or iam. Cais does not, so that nobody has to
 * declare an unencrypted connection as encrypted. */
static void check_efs(struct check *check, const Ecs__EFSVolumeConfiguration *efs)
{
    scope(text_free) char *root = efs_path_normalize(efs->root_directory);

    check_efs_id(check, "fileSystemId", efs->file_system_id, EFS_FILE_SYSTEM);
    if (efs_access_point(efs))
        check_efs_id(check, "accessPointId", efs_access_point(efs), EFS_ACCESS_POINT);
    if (!root)
        check_client(check,
                     "Invalid 'rootDirectory' setting. It should be a path without '..', of at "
                     "most %d characters.",
                     EFS_PATH_CHARS);
    else if (*root && efs_access_point(efs))
        check_client(check, "Invalid 'rootDirectory' setting. With an access point it should be "
                            "'/' or be omitted.");
    check_range(check, "transitEncryptionPort", efs->has_transit_encryption_port,
                efs->transit_encryption_port, 0, UINT16_MAX);
}

static void check_volume(struct check *check, const Ecs__Volume *volume)
{
    static const char *const unsupported[] = {"fsx_windows_file_server_volume_configuration"};
    const Ecs__DockerVolumeConfiguration *docker = volume->docker_volume_configuration;
    const Ecs__HostVolumeProperties *host = volume->host;
    const Ecs__EFSVolumeConfiguration *efs = volume->efs_volume_configuration;

    if (!volume->name || !name_is_valid(volume->name) || strlen(volume->name) > LIMIT_NAME_CHARS)
        check_client(check, "Invalid volume name: " QUOTED ".", volume->name ? volume->name : "");
    check_unsupported_fields(check, &volume->base, "volumes.", unsupported,
                             sizeof unsupported / sizeof unsupported[0]);
    if (host && host->source_path && *host->source_path && *host->source_path != '/')
        check_client(check, "Invalid volume 'sourcePath'. It should be an absolute path.");
    if ((host && host->source_path && *host->source_path && (docker || efs)) || (docker && efs))
        check_client(check, "Only one volume configuration type should be specified.");
    if (volume->configured_at_launch && (docker || efs || volume_directory(volume)))
        check_client(check, "A volume with configuredAtLaunch must have no other configuration.");
    if (efs)
        check_efs(check, efs);
    check_unsupported(
        check, docker && docker->driver && *docker->driver && strcmp(docker->driver, "local") != 0,
        "volumes.dockerVolumeConfiguration.driver other than local");
    check_unsupported(check, docker && !volume_options_are_known(docker),
                      "volumes.dockerVolumeConfiguration.driverOpts other than a host directory "
                      "(type none, o bind) or a task's own tmpfs");
}

void check_volumes(struct check *check, const Ecs__RegisterTaskDefinitionRequest *spec)
{
    struct efs_attributes needs;

    check_count(check, "volumes", spec->n_volumes, LIMIT_VOLUMES);
    efs_attributes_of(spec, &needs);
    if (needs.overflows)
        check_client(check,
                     "Too many EFS volumes. They should name at most %d file systems and access "
                     "points; a file system with 'iam' counts twice.",
                     EFS_ATTRIBUTES_MAX);
    for (size_t i = 0; i < spec->n_volumes && !check->problem; i++) {
        check_volume(check, spec->volumes[i]);
        if (spec->volumes[i]->configured_at_launch &&
            spec->volumes[i] != volume_configured_at_launch(spec))
            check_client(check, "Only one volume can have configuredAtLaunch.");
        if (!check->problem && find_volume(spec, spec->volumes[i]->name) != spec->volumes[i])
            check_client(check, "Volume names should be unique. Duplicate name '%s'.",
                         spec->volumes[i]->name);
    }
}

static void check_mounts(struct check *check, const Ecs__RegisterTaskDefinitionRequest *spec,
                         const Ecs__ContainerDefinition *container)
{
    for (size_t i = 0; i < container->n_mount_points; i++) {
        const Ecs__MountPoint *point = container->mount_points[i];

        if (!point->container_path || *point->container_path != '/')
            check_client(check,
                         "Invalid 'containerPath' setting for container '%s'. It should be "
                         "an absolute path.",
                         container->name);
        if (!find_volume(spec, point->source_volume))
            check_client(check, "Unknown volume '" QUOTED "'.",
                         point->source_volume ? point->source_volume : "");
    }
}

/* Return the container's index, or the number of containers if it is not found. */
static size_t find_container(const Ecs__RegisterTaskDefinitionRequest *spec, const char *name)
{
    size_t i = 0;

    while (i < spec->n_container_definitions &&
           (!name || !spec->container_definitions[i]->name ||
            strcmp(spec->container_definitions[i]->name, name) != 0))
        i++;
    return i;
}

/* Mark in `seen` all containers whose volumes this one inherits through volumesFrom, directly or
 * indirectly. */
static void follow_volumes(const Ecs__RegisterTaskDefinitionRequest *spec,
                           const Ecs__ContainerDefinition *container, bool seen[LIMIT_CONTAINERS])
{
    for (size_t i = 0; i < container->n_volumes_from; i++) {
        size_t source = find_container(spec, container->volumes_from[i]->source_container);

        if (source >= spec->n_container_definitions || source >= LIMIT_CONTAINERS || seen[source])
            continue;
        seen[source] = true;
        follow_volumes(spec, spec->container_definitions[source], seen);
    }
}

static void check_volumes_from(struct check *check, const Ecs__RegisterTaskDefinitionRequest *spec,
                               const Ecs__ContainerDefinition *container)
{
    bool seen[LIMIT_CONTAINERS] = {false};
    size_t own = find_container(spec, container->name);

    for (size_t i = 0; i < container->n_volumes_from; i++) {
        const char *source = container->volumes_from[i]->source_container;

        if (find_container(spec, source) == spec->n_container_definitions)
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

static void check_capabilities(struct check *check, char *const *names, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (!capability_is_known(names[i]))
            check_client(check, "Unknown capability '" QUOTED "'.", names[i]);
}

static void check_linux(struct check *check, const Ecs__ContainerDefinition *container)
{
    const Ecs__LinuxParameters *parameters = container->linux_parameters;

    if (!parameters)
        return;
    if (parameters->capabilities) {
        check_capabilities(check, parameters->capabilities->add, parameters->capabilities->n_add);
        check_capabilities(check, parameters->capabilities->drop, parameters->capabilities->n_drop);
    }
    for (size_t i = 0; i < parameters->n_devices; i++)
        if (!parameters->devices[i]->host_path || *parameters->devices[i]->host_path != '/')
            check_client(check, "Invalid device 'hostPath' setting for container '%s'.",
                         container->name);
    for (size_t i = 0; i < parameters->n_tmpfs; i++)
        if (!parameters->tmpfs[i]->container_path || *parameters->tmpfs[i]->container_path != '/' ||
            parameters->tmpfs[i]->size <= 0)
            check_client(check,
                         "Invalid tmpfs setting for container '%s'. It needs an absolute "
                         "'containerPath' and a 'size'.",
                         container->name);
    check_range(check, "sharedMemorySize", parameters->has_shared_memory_size,
                parameters->shared_memory_size, 1, LIMIT_TASK_MEMORY);
    check_range(check, "maxSwap", parameters->has_max_swap, parameters->max_swap, 0,
                LIMIT_TASK_MEMORY);
    check_range(check, "swappiness", parameters->has_swappiness, parameters->swappiness, 0, 100);
}

static void check_security_options(struct check *check, const Ecs__ContainerDefinition *container)
{
    static const char option[] = "no-new-privileges";

    for (size_t i = 0; i < container->n_docker_security_options; i++)
        check_unsupported(check,
                          strncmp(container->docker_security_options[i], option, strlen(option)),
                          "containerDefinitions.dockerSecurityOptions other than "
                          "no-new-privileges");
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

static void check_system_controls(struct check *check, const Ecs__ContainerDefinition *container)
{
    for (size_t i = 0; i < container->n_system_controls; i++) {
        const Ecs__SystemControl *control = container->system_controls[i];

        if (!control->namespace_ || !control->value || !has_namespace(control->namespace_))
            check_client(check,
                         "Invalid systemControls setting for container '%s': '" QUOTED
                         "' is not a namespaced kernel parameter.",
                         container->name, control->namespace_ ? control->namespace_ : "");
    }
}

static void check_ulimits(struct check *check, const Ecs__ContainerDefinition *container)
{
    for (size_t i = 0; i < container->n_ulimits; i++) {
        const Ecs__Ulimit *limit = container->ulimits[i];

        if (!limit->has_name || !limit->has_soft_limit || !limit->has_hard_limit)
            check_client(check, "A ulimit needs name, softLimit and hardLimit.");
        if (limit->soft_limit < -1 || limit->hard_limit < -1)
            check_client(check,
                         "The limits of a ulimit must be 0 or greater, or -1 for unlimited.");
        if (limit->hard_limit >= 0 &&
            (limit->soft_limit < 0 || limit->soft_limit > limit->hard_limit))
            check_client(check, "The softLimit of a ulimit should not be above its hardLimit.");
    }
}

/* ---- lines of /etc/hosts and /etc/resolv.conf */

static void check_address(struct check *check, const char *member, const char *text)
{
    scope(text_free) char *unscoped = mem_format("%.*s", (int)strcspn(text, "%"), text);
    struct in6_addr address;

    if (inet_pton(AF_INET, text, &address) != 1 && inet_pton(AF_INET6, unscoped, &address) != 1)
        check_client(check, "Invalid %s setting: '" QUOTED "' is not an IP address.", member, text);
}

static void check_host_name(struct check *check, const char *member, const char *text)
{
    if (!text || !*text || strpbrk(text, "\r\n"))
        check_client(check, "Invalid %s setting. It should be a name.", member);
}

static void check_hosts_and_dns(struct check *check, const Ecs__ContainerDefinition *container)
{
    for (size_t i = 0; i < container->n_extra_hosts; i++) {
        const Ecs__HostEntry *entry = container->extra_hosts[i];

        check_address(check, "extraHosts.ipAddress", entry->ip_address ? entry->ip_address : "");
        check_host_name(check, "extraHosts.hostname", entry->hostname);
    }
    for (size_t i = 0; i < container->n_dns_servers; i++)
        check_address(check, "dnsServers", container->dns_servers[i]);
    for (size_t i = 0; i < container->n_dns_search_domains; i++)
        check_host_name(check, "dnsSearchDomains", container->dns_search_domains[i]);
}

void check_isolated(struct check *check, const Ecs__RegisterTaskDefinitionRequest *spec,
                    const Ecs__ContainerDefinition *container)
{
    if (check->problem) /* The following checks rely on containers having names. */
        return;
    check_mounts(check, spec, container);
    check_volumes_from(check, spec, container);
    check_linux(check, container);
    check_security_options(check, container);
    check_system_controls(check, container);
    check_ulimits(check, container);
    check_hosts_and_dns(check, container);
}
