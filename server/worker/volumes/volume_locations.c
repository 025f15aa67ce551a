#include "server/worker/volumes/volume_locations.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/model/task/volume.h"
#include "server/worker/volumes/mounts.h"

struct search {
    const Ecs__RegisterTaskDefinitionRequest *definition;
    const char *member_name, *dir;
    struct mounts *mounts; /* Read on first use, because most tasks have no volumes. */
    struct locations *out;
};

static void add(struct search *search, const char *path)
{
    if (!search->mounts)
        search->mounts = mounts_read("/proc/self/mountinfo");
    mounts_locations(search->mounts, path, search->out);
}

static void add_volume(struct search *search, const Ecs__Volume *volume)
{
    const Ecs__DockerVolumeConfiguration *docker = volume->docker_volume_configuration;

    if (volume_directory(volume)) {
        add(search, volume_directory(volume));
    } else if (docker && docker->scope == ECS__SCOPE__VALUE__shared) {
        scope(text_free) char *name =
            volume_stored_name(search->definition, volume, search->member_name);
        scope(text_free) char *path = mem_format("%s/volumes/%s", search->dir, name);

        add(search, path);
    }
}

static void add_directories(struct search *search)
{
    for (size_t i = 0; i < search->definition->n_container_definitions; i++) {
        const char *path = search->definition->container_definitions[i]->working_directory;

        if (path && path[0] == '/' && path[strspn(path, "/")]) /* "/" gives no information. */
            add(search, path);
    }
}

void volume_locations(const Ecs__RegisterTaskDefinitionRequest *definition, const char *member_name,
                      const char *dir, bool as_processes, struct locations *out)
{
    struct search search = {
        .definition = definition, .member_name = member_name, .dir = dir, .out = out};

    for (size_t i = 0; i < definition->n_volumes; i++)
        if (volume_use(definition, definition->volumes[i]) == VOLUME_WRITTEN)
            add_volume(&search, definition->volumes[i]);
    if (as_processes)
        add_directories(&search);
    mounts_free(search.mounts);
}
