#include "server/model/task/volume.h"

#include <ctype.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"

/* Allowed mount options of a tmpfs; those that end in "=" take a value. */
static const char *const memory_options[] = {
    "size=",  "nr_blocks=", "nr_inodes=", "mode=", "uid=",  "gid=", "rw",    "ro",      "exec",
    "noexec", "suid",       "nosuid",     "dev",   "nodev", "sync", "async", "noatime", "relatime",
};

/* Return a driver option's value, or NULL if it is not set. */
static const char *option(const Ecs__DockerVolumeConfiguration *docker, const char *key)
{
    for (size_t i = 0; docker && i < docker->n_driver_opts; i++)
        if (text_equals(docker->driver_opts[i]->key, key))
            return docker->driver_opts[i]->value;
    return NULL;
}

static bool is_memory(const Ecs__DockerVolumeConfiguration *docker)
{
    return text_equals(option(docker, "type"), "tmpfs");
}

static bool is_known_option(const char *word, size_t len, const char *const *known, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        size_t known_len = strlen(known[i]);
        bool has_value = known[i][known_len - 1] == '=';

        if (has_value ? len > known_len && memcmp(word, known[i], known_len) == 0
                      : len == known_len && memcmp(word, known[i], len) == 0)
            return true;
    }
    return false;
}

/* Whether a comma-separated list has known words only. */
static bool has_only(const char *list, const char *const *known, size_t count)
{
    while (list && *list) {
        size_t len = strcspn(list, ",");

        if (!is_known_option(list, len, known, count))
            return false;
        list += len + (list[len] == ',');
    }
    return true;
}

static bool is_bind(const Ecs__DockerVolumeConfiguration *docker)
{
    static const char *const words[] = {"bind", "rbind", "rw"};
    const char *type = option(docker, "type"), *o = option(docker, "o");
    const char *device = option(docker, "device");

    return (!type || !*type || strcmp(type, "none") == 0) && o && strstr(o, "bind") &&
           has_only(o, words, sizeof words / sizeof *words) && device && *device == '/';
}

const char *volume_directory(const Ecs__Volume *volume)
{
    const char *path = volume->host ? volume->host->source_path : NULL;

    if (path && *path)
        return path;
    return is_bind(volume->docker_volume_configuration)
               ? option(volume->docker_volume_configuration, "device")
               : NULL;
}

const char *volume_memory_options(const Ecs__Volume *volume)
{
    const Ecs__DockerVolumeConfiguration *docker = volume->docker_volume_configuration;
    const char *o = option(docker, "o");

    if (!is_memory(docker))
        return NULL;
    return o ? o : "";
}

uint64_t volume_parse_size(const char *text)
{
    static const char units[] = "KMGT";
    const uint64_t min = UINT64_C(16) << 20, max = UINT64_C(15) << 40;
    uint64_t number;
    const char *rest = text ? number_scan(text, 1, max, &number) : NULL;
    const char *unit = rest && *rest ? strchr(units, toupper((unsigned char)*rest)) : NULL;
    unsigned shift = unit ? 10 * (unsigned)(unit - units + 1) : 0;

    if (!rest)
        return 0;
    rest += unit != NULL;
    if (*rest && strcasecmp(rest, "b") != 0 && !(unit && strcasecmp(rest, "ib") == 0))
        return 0;
    return number <= max >> shift && number << shift >= min ? number << shift : 0;
}

uint64_t volume_size_limit(const Ecs__Volume *volume)
{
    return volume_parse_size(option(volume->docker_volume_configuration, VOLUME_SIZE_OPTION));
}

bool volume_size_is_valid(const Ecs__DockerVolumeConfiguration *docker)
{
    const char *size = option(docker, VOLUME_SIZE_OPTION);

    return !size || (volume_parse_size(size) != 0 && docker->n_driver_opts == 1 &&
                     docker->scope == ECS__SCOPE__VALUE__shared);
}

static const char *standby_label(const Ecs__DockerVolumeConfiguration *docker)
{
    for (size_t i = 0; docker && i < docker->n_labels; i++)
        if (text_equals(docker->labels[i]->key, VOLUME_STANDBY_LABEL))
            return docker->labels[i]->value;
    return NULL;
}

bool volume_is_cache(const Ecs__Volume *volume)
{
    return text_equals(standby_label(volume->docker_volume_configuration), "off");
}

bool volume_standby_is_valid(const Ecs__DockerVolumeConfiguration *docker)
{
    const char *value = standby_label(docker);

    return !value || text_equals(value, "on") || text_equals(value, "off");
}

bool volume_options_are_known(const Ecs__DockerVolumeConfiguration *docker)
{
    static const char *const keys[] = {"type", "o", "device"};

    if (option(docker, VOLUME_SIZE_OPTION))
        return true;
    for (size_t i = 0; i < docker->n_driver_opts; i++)
        if (!is_known_option(docker->driver_opts[i]->key, strlen(docker->driver_opts[i]->key), keys,
                             sizeof keys / sizeof *keys))
            return false;
    if (docker->n_driver_opts == 0 || is_bind(docker))
        return true;
    return is_memory(docker) && docker->scope != ECS__SCOPE__VALUE__shared &&
           has_only(option(docker, "o"), memory_options,
                    sizeof memory_options / sizeof *memory_options);
}

enum volume_use volume_use(const Ecs__RegisterTaskDefinitionRequest *definition,
                           const Ecs__Volume *volume)
{
    enum volume_use use = VOLUME_UNUSED;

    for (size_t i = 0; volume->name && i < definition->n_container_definitions; i++) {
        const Ecs__ContainerDefinition *container = definition->container_definitions[i];

        for (size_t j = 0; j < container->n_mount_points; j++) {
            if (!text_equals(container->mount_points[j]->source_volume, volume->name))
                continue;
            if (!container->mount_points[j]->read_only)
                return VOLUME_WRITTEN;
            use = VOLUME_READ;
        }
    }
    return use;
}

const char *volume_subpath(const Ecs__ContainerDefinition *container, const char *container_path)
{
    for (size_t i = 0; container_path && i < container->n_docker_labels; i++) {
        const Ecs__MapEntry *label = container->docker_labels[i];

        if (label->key && text_starts_with(label->key, SUBPATH_LABEL) &&
            text_equals(label->key + strlen(SUBPATH_LABEL), container_path))
            return label->value;
    }
    return NULL;
}

bool volume_subpaths_are_used(const Ecs__RegisterTaskDefinitionRequest *definition)
{
    for (size_t i = 0; i < definition->n_container_definitions; i++) {
        const Ecs__ContainerDefinition *container = definition->container_definitions[i];

        for (size_t j = 0; j < container->n_mount_points; j++)
            if (volume_subpath(container, container->mount_points[j]->container_path))
                return true;
    }
    return false;
}

bool volume_is_shared(const Ecs__Volume *volume)
{
    const Ecs__DockerVolumeConfiguration *docker = volume->docker_volume_configuration;

    return docker && docker->scope == ECS__SCOPE__VALUE__shared && !volume_directory(volume) &&
           !volume_memory_options(volume);
}

char *volume_stored_name(const Ecs__RegisterTaskDefinitionRequest *definition,
                         const Ecs__Volume *volume, const char *member_name)
{
    if (*member_name && volume_use(definition, volume) == VOLUME_WRITTEN)
        return mem_format("%s.%s", volume->name, member_name);
    return mem_string(volume->name);
}

const Ecs__Volume *volume_configured_at_launch(const Ecs__RegisterTaskDefinitionRequest *definition)
{
    for (size_t i = 0; i < definition->n_volumes; i++)
        if (definition->volumes[i]->configured_at_launch)
            return definition->volumes[i];
    return NULL;
}
