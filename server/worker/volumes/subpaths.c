#include "server/worker/volumes/subpaths.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/volume.h"
#include "server/worker/volumes/host_volumes.h"

#define PART_PATH  "%s/volumes/%s@part.%zu"
#define WHOLE_PATH PART_PATH ".whole"

static char *redirect_mount(const Supervise__Container *container, size_t index,
                            struct oci_mount *mount)
{
    scope(text_free) char *task = realpath(".", NULL);
    scope(text_free) char *whole = mem_format(WHOLE_PATH, ".", container->name, index);

    if (mount->is_shared)
        return mem_format("%s: a subpath cannot be on a shared file system", mount->destination);
    mkdir("volumes", 0700);
    if (!task || (symlink(mount->source, whole) < 0 && errno != EEXIST))
        return mem_format("%s: %s", mount->destination, strerror(errno));
    free((char *)mount->source);
    mount->source = mem_format(PART_PATH, task, container->name, index);
    return NULL;
}

char *subpaths_prepare(const Supervise__Container *container, struct volumes *volumes)
{
    const Ecs__ContainerDefinition *definition = container->definition;
    char *problem = NULL;

    for (size_t i = 0; i < definition->n_mount_points; i++) {
        const char *path = definition->mount_points[i]->container_path;

        for (size_t j = 0; volume_subpath(definition, path) && j < volumes->mount_count; j++)
            if (!problem && text_equals(volumes->mounts[j].destination, path))
                problem = redirect_mount(container, i, &volumes->mounts[j]);
    }
    return problem;
}

static char *mount_part(const Supervise__Container *container, size_t index, const char *subpath)
{
    scope(text_free) char *part = mem_format(PART_PATH, "../..", container->name, index);
    scope(text_free) char *whole = mem_format(WHOLE_PATH, "../..", container->name, index);
    Supervise__HostVolume volume = SUPERVISE__HOST_VOLUME__INIT;
    char source[PATH_MAX] = "";
    int r = readlink(whole, source, sizeof source - 1) < 0 ? -errno : 0;

    volume.allowed = source;
    volume.below = (char *)subpath;
    if (r == 0)
        r = host_volume_mount(&volume, part);
    if (r == 0)
        return NULL;
    return mem_format("the subpath %s: %s", subpath,
                      r == -EXDEV ? "it leads out of the volume" : strerror(-r));
}

char *subpaths_mount(const Supervise__Container *container)
{
    const Ecs__ContainerDefinition *definition = container->definition;
    char *problem = NULL;

    for (size_t i = 0; i < definition->n_mount_points && !problem; i++) {
        const char *subpath =
            volume_subpath(definition, definition->mount_points[i]->container_path);

        problem = subpath ? mount_part(container, i, subpath) : NULL;
    }
    return problem;
}
