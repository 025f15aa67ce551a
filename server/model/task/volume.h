/*
 * The kinds of task volumes. These are a host directory or an in-memory file system (tmpfs):
 *
 *   "host": {"sourcePath": "/srv/data"}
 *   "dockerVolumeConfiguration":
 *       {"driverOpts": {"type": "none", "o": "bind", "device": "/srv/data"}}
 *       {"driverOpts": {"type": "tmpfs", "device": "tmpfs", "o": "size=64m"}}
 *
 * driverOpts are the options of Docker's `local` driver, and have the same meaning as in mount(8).
 * Returned strings are borrowed from the volume, unless a function says otherwise.
 */
#pragma once

#include <stdbool.h>

#include "proto/ecs.pb-c.h"

/* Return the host directory, or NULL if the volume is not one. */
const char *volume_directory(const Ecs__Volume *volume);

/* Return a tmpfs volume's options for mount -o, which may be "", or NULL if the volume is not a
 * tmpfs. */
const char *volume_memory_options(const Ecs__Volume *volume);

/* Return whether the driver options are empty, a size, or describe a host directory or a tmpfs. */
bool volume_options_are_known(const Ecs__DockerVolumeConfiguration *docker);

/* The driver option that limits a shared volume's size, and the attribute of workers that can. */
#define VOLUME_SIZE_OPTION    "cais.size"
#define VOLUME_SIZE_ATTRIBUTE "cais.volumes.size"
#define VOLUME_SIZE_RANGE     "16M to 15T"

/* Parse a limit such as "10G", whose unit is a power of 1024 as in Docker. Returns 0 if it is NULL,
 * malformed or out of range. */
uint64_t volume_parse_size(const char *text);

/* Return the limit in bytes, or 0 if there is none. */
uint64_t volume_size_limit(const Ecs__Volume *volume);

/* Return whether VOLUME_SIZE_OPTION is absent, or is valid and a shared volume's only option. */
bool volume_size_is_valid(const Ecs__DockerVolumeConfiguration *docker);

/* With this label set to "off", a shared volume is a cache: it gets no snapshots and no standby
 * copy. */
#define VOLUME_STANDBY_LABEL "cais.standby"

bool volume_is_cache(const Ecs__Volume *volume);

/* Return whether that label is absent, "on" or "off". */
bool volume_standby_is_valid(const Ecs__DockerVolumeConfiguration *docker);

/* A docker label of this name, followed by a mount point's containerPath, names the part of the
 * volume that is mounted there. */
#define SUBPATH_LABEL "cais.subpath:"

/* Return that label's value, or NULL. */
const char *volume_subpath(const Ecs__ContainerDefinition *container, const char *container_path);
bool volume_subpaths_are_used(const Ecs__RegisterTaskDefinitionRequest *definition);

/* Set on workers that can create managed EBS volumes. */
#define EBS_ATTRIBUTE "ecs.capability.storage.ebs-task-volume-attach"

/* Return the definition's volume with configuredAtLaunch, or NULL. */
const Ecs__Volume *
volume_configured_at_launch(const Ecs__RegisterTaskDefinitionRequest *definition);

enum volume_use { VOLUME_UNUSED, VOLUME_READ, VOLUME_WRITTEN };

/* Return the highest access that any of the definition's mount points has to the volume. */
enum volume_use volume_use(const Ecs__RegisterTaskDefinitionRequest *definition,
                           const Ecs__Volume *volume);

/* Return whether the volume has the scope `shared` and is a directory that the worker keeps in
 * DIR/volumes. These are the volumes that managers track. */
bool volume_is_shared(const Ecs__Volume *volume);

/* Return the name of a shared volume on disk and in the managers' tables: its own, or
 * "NAME.MEMBER_NAME" if a member can write to it. A definition's names cannot contain '.'.
 * member_name is "" for a task that is not a member. The caller frees the result. */
char *volume_stored_name(const Ecs__RegisterTaskDefinitionRequest *definition,
                         const Ecs__Volume *volume, const char *member_name);
