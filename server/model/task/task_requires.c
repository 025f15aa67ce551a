#include "server/model/task/task_requires.h"

#include <stdbool.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/model/logs/firelens.h"
#include "server/model/task/docker_labels.h"
#include "server/model/task/secret_file.h"
#include "server/model/task/task_network.h"
#include "server/model/task/volume.h"

struct rule {
    struct task_requirement needs;
    bool (*applies)(const Ecs__RegisterTaskDefinitionRequest *spec);
};

/* Settings that need a container: a plain process shares all of this with the machine. */
static const char *const isolation[] = {
    "linux_parameters",
    "hostname",
    "disable_networking",
    "privileged",
    "readonly_root_filesystem",
    "dns_servers",
    "dns_search_domains",
    "extra_hosts",
    "docker_security_options",
    "system_controls",
    "links",
};

/* Whether a volume is mounted read-only, which nothing enforces for a plain process. */
static bool has_read_only(const Ecs__ContainerDefinition *container)
{
    for (size_t i = 0; i < container->n_mount_points; i++)
        if (container->mount_points[i]->read_only)
            return true;
    for (size_t i = 0; i < container->n_volumes_from; i++)
        if (container->volumes_from[i]->read_only)
            return true;
    return false;
}

static bool is_isolated(const Ecs__ContainerDefinition *container)
{
    for (size_t i = 0; i < sizeof isolation / sizeof *isolation; i++)
        if (message_has_value(&container->base, isolation[i]))
            return true;
    return has_read_only(container);
}

static bool needs_containers(const Ecs__RegisterTaskDefinitionRequest *spec)
{
    bool needed =
        (spec->has_network_mode && spec->network_mode == ECS__NETWORK_MODE__VALUE__none) ||
        (spec->has_pid_mode && spec->pid_mode != ECS__PID_MODE__VALUE__host) ||
        (spec->has_ipc_mode && spec->ipc_mode != ECS__IPC_MODE__VALUE__host);

    for (size_t i = 0; i < spec->n_container_definitions && !needed; i++)
        needed = is_isolated(spec->container_definitions[i]);
    return needed;
}

static bool needs_directories(const Ecs__RegisterTaskDefinitionRequest *spec)
{
    return spec->n_volumes > 0 && !needs_containers(spec);
}

static bool needs_disk(const Ecs__RegisterTaskDefinitionRequest *spec)
{
    return volume_configured_at_launch(spec) != NULL;
}

static bool needs_size_limits(const Ecs__RegisterTaskDefinitionRequest *spec)
{
    for (size_t i = 0; i < spec->n_volumes; i++)
        if (volume_size_limit(spec->volumes[i]) != 0)
            return true;
    return false;
}

static bool needs_privileges(const Ecs__RegisterTaskDefinitionRequest *spec)
{
    for (size_t i = 0; i < spec->n_container_definitions; i++)
        if (spec->container_definitions[i]->privileged)
            return true;
    return false;
}

static bool needs_port_ranges(const Ecs__RegisterTaskDefinitionRequest *spec)
{
    for (size_t i = 0; i < spec->n_container_definitions; i++) {
        const Ecs__ContainerDefinition *container = spec->container_definitions[i];

        for (size_t j = 0; j < container->n_port_mappings; j++)
            if (container->port_mappings[j]->container_port_range)
                return true;
    }
    return false;
}

static bool needs_docker_labels(const Ecs__RegisterTaskDefinitionRequest *spec)
{
    return definition_has_label(spec, STOP_SIGNAL_LABEL) ||
           definition_has_label(spec, GROUP_ADD_LABEL) ||
           definition_has_label(spec, HOST_PORTS_LABEL) || volume_subpaths_are_used(spec);
}

static bool needs_fluentbit(const Ecs__RegisterTaskDefinitionRequest *spec)
{
    const Ecs__ContainerDefinition *router = firelens_router(spec);

    return router && !firelens_is_fluentd(router);
}

static bool needs_fluentd(const Ecs__RegisterTaskDefinitionRequest *spec)
{
    const Ecs__ContainerDefinition *router = firelens_router(spec);

    return router && firelens_is_fluentd(router);
}

bool task_definition_uses_secrets(const Ecs__RegisterTaskDefinitionRequest *spec)
{
    for (size_t i = 0; i < spec->n_container_definitions; i++) {
        const Ecs__ContainerDefinition *container = spec->container_definitions[i];
        const Ecs__LogConfiguration *logging = firelens_logging(container);

        if (container->n_secrets > 0 || container->repository_credentials ||
            (logging && logging->n_secret_options > 0))
            return true;
    }
    return false;
}

bool task_definition_uses_registries(const Ecs__RegisterTaskDefinitionRequest *spec)
{
    for (size_t i = 0; i < spec->n_container_definitions; i++) {
        const Ecs__ContainerDefinition *container = spec->container_definitions[i];

        if (container->image && strchr(container->image, '/'))
            return true;
        for (size_t j = 0; j < container->n_secrets; j++)
            if (secret_file_image(container->secrets[j]))
                return true;
    }
    return false;
}

bool task_definition_uses_files(const Ecs__RegisterTaskDefinitionRequest *spec)
{
    for (size_t i = 0; i < spec->n_container_definitions; i++)
        if (spec->container_definitions[i]->n_environment_files > 0 ||
            firelens_object(spec->container_definitions[i]))
            return true;
    return false;
}

static const struct rule rules[] = {
    {{"cais.runtime", "runc", true}, needs_containers},
    {{"cais.volumes", NULL, false}, needs_directories},
    {{"cais.privileged", "true", true}, needs_privileges},
    {{"ecs.capability.task-eni", NULL, true}, task_has_address},
    {{"ecs.capability.container-port-range", NULL, true}, needs_port_ranges},
    {{FIRELENS_FLUENTBIT_ATTRIBUTE, NULL, true}, needs_fluentbit},
    {{FIRELENS_FLUENTD_ATTRIBUTE, NULL, true}, needs_fluentd},
    {{"ecs.capability.secrets.asm.environment-variables", NULL, false},
     task_definition_uses_secrets},
    {{"ecs.capability.env-files.s3", NULL, false}, task_definition_uses_files},
    {{SECRET_FILES_ATTRIBUTE, NULL, true}, secret_files_are_used},
    {{SECRET_ARCHIVES_ATTRIBUTE, NULL, true}, secret_archives_are_used},
    {{DOCKER_LABELS_ATTRIBUTE, NULL, true}, needs_docker_labels},
    {{EBS_ATTRIBUTE, NULL, true}, needs_disk},
    {{VOLUME_SIZE_ATTRIBUTE, NULL, true}, needs_size_limits},
};

size_t task_definition_requires(const Ecs__RegisterTaskDefinitionRequest *spec,
                                const struct task_requirement *out[TASK_REQUIREMENTS_MAX])
{
    size_t count = 0;

    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++)
        if (rules[i].applies(spec))
            out[count++] = &rules[i].needs;
    return count;
}
