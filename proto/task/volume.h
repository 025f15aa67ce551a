/*
 * Volumes of a task that are a directory of the machine, or a file system in memory (tmpfs).
 *
 *   "host": {"sourcePath": "/srv/data"}
 *   "dockerVolumeConfiguration":
 *       {"driverOpts": {"type": "none", "o": "bind", "device": "/srv/data"}}
 *       {"driverOpts": {"type": "tmpfs", "device": "tmpfs", "o": "size=64m"}}
 *
 * driverOpts are those of Docker's driver `local`, and mean what they do in mount(8). Returned
 * texts are borrowed from the volume.
 */
#pragma once

#include <stdbool.h>

#include "proto/ecs.pb-c.h"

/* The directory; NULL if the volume is not one of the machine's. */
const char *volume_directory(const Ecs__Volume *volume);

/* The mount options of a volume in memory, as for mount -o, or ""; NULL if it is not in memory. */
const char *volume_memory_options(const Ecs__Volume *volume);

/* Whether the driver's options are empty, or ask for a directory or a file system in memory. */
bool volume_options_are_known(const Ecs__DockerVolumeConfiguration *docker);

enum volume_use { VOLUME_UNUSED, VOLUME_READ, VOLUME_WRITTEN };

/* The most that a mount point of the definition's containers does with the volume. */
enum volume_use volume_use(const Ecs__RegisterTaskDefinitionRequest *definition,
                           const Ecs__Volume *volume);
